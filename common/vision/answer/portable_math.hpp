#pragma once

#include "common/vision/types/portable_math.hpp"
