// A web page that shows a search's photos, and needs no other file.
#pragma once

#include <string>
#include <vector>

#include "services/cli/search/index.hpp"

namespace hyps::cli {

std::string page_of_thumbnails(const std::string& title, const Index& index,
                               const std::vector<Index::Match>& matches);

}  // namespace hyps::cli
