#include "common/plan/render/chart.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>

#include "common/plan/render/svg_text.hpp"

namespace hyps::planning {

namespace {

constexpr int kWidth = 1200;
constexpr int kLeft = 130;  // of it, for workers' names
constexpr int kRight = 30;
constexpr int kTop = 70;
constexpr int kLine = 30;
constexpr int kBar = 20;
constexpr int kTicks = 10;  // at most
constexpr int kLetter = 7;  // pixels

const char* const kHead = R"(<svg xmlns="http://www.w3.org/2000/svg" width="{0}" height="{1}" )"
                          R"(viewBox="0 0 {0} {1}" role="img">
<title>{2}</title>
<style>text{{font-family:'DejaVu Sans',Verdana,sans-serif;font-size:12px;fill:#2b3038}}
.h{{font-size:18px;font-weight:bold}}.b{{font-weight:bold}}.s{{font-size:11px;fill:#5d6570}}
.w{{font-size:11px;fill:#ffffff}}</style>
<rect width="100%" height="100%" fill="#ffffff"/>
)";

// 1, 2 or 5 times a power of ten: so that there are at most kTicks of them.
double tick_of(double longest_s) {
  double tick = std::pow(10, std::floor(std::log10(longest_s / kTicks)));
  for (const double factor : {2.0, 2.5, 2.0}) {
    if (longest_s / tick <= kTicks) break;
    tick *= factor;
  }
  return tick;
}

class Chart {
 public:
  Chart(const std::string& title, const std::vector<Lane>& lanes) : lanes_(lanes) {
    for (const Lane& lane : lanes) {
      for (const Slot& slot : lane.slots) {
        longest_s_ = std::max(longest_s_, slot.sent_s);
        colours_.emplace(slot.worker, partition::kUnassigned);
      }
    }
    std::size_t next = 0;
    for (auto& [worker, colour] : colours_) {
      colour = partition::kPalette.at(next++ % partition::kPalette.size());
    }
    std::size_t lines = 0;
    for (const Lane& lane : lanes) lines += 1 + workers_of(lane).size();
    bottom_ = kTop + kLine * static_cast<int>(lines);
    svg_ = fmt::format(fmt::runtime(kHead), kWidth, bottom_ + 40, partition::escaped(title));
    svg_ += partition::text_at(20, 34, "h", title);
  }

  std::string draw() {
    draw_axis();
    int y = kTop;
    for (const Lane& lane : lanes_) {
      double end_s = 0;
      for (const Slot& slot : lane.slots) end_s = std::max(end_s, slot.end_s);
      svg_ += partition::text_at(20, y + 18, "b",
                                 fmt::format("{}: {:.0f} ms", lane.title, end_s * 1000));
      y += kLine;
      for (const WorkerId& worker : workers_of(lane)) {
        svg_ += partition::text_at(20, y + 15, "s", worker.text);
        for (const Slot& slot : lane.slots) {
          if (slot.worker == worker) draw_slot(slot, y);
        }
        y += kLine;
      }
    }
    return std::move(svg_) + "</svg>\n";
  }

 private:
  static std::vector<WorkerId> workers_of(const Lane& lane) {
    std::vector<WorkerId> workers;
    for (const Slot& slot : lane.slots) workers.push_back(slot.worker);
    std::sort(workers.begin(), workers.end());
    workers.erase(std::unique(workers.begin(), workers.end()), workers.end());
    return workers;
  }
  [[nodiscard]] double x_of(double seconds) const {
    return kLeft + seconds / longest_s_ * (kWidth - kLeft - kRight);
  }

  void draw_axis() {
    const double tick = tick_of(longest_s_);
    for (int i = 0; i * tick <= longest_s_; ++i) {
      const double x = x_of(i * tick);
      svg_ += fmt::format(
          "<line x1=\"{0:.1f}\" y1=\"{1}\" x2=\"{0:.1f}\" y2=\"{2}\" stroke=\"#e2e5ea\"/>\n", x,
          kTop - 8, bottom_);
      svg_ += partition::text_at(static_cast<int>(x) - 10, bottom_ + 18, "s",
                                 fmt::format("{:.6g} ms", i * tick * 1000));
    }
  }

  void draw_bar(double from_s, double to_s, int y, int height, const char* colour) {
    svg_ += fmt::format(
        "<rect x=\"{:.1f}\" y=\"{}\" width=\"{:.1f}\" height=\"{}\" rx=\"2\" fill=\"{}\"/>\n",
        x_of(from_s), y, std::max(1.0, x_of(to_s) - x_of(from_s)), height, colour);
  }

  void draw_slot(const Slot& slot, int y) {
    const partition::Colour& colour = colours_.at(slot.worker);
    svg_ += fmt::format(
        "<g><title>{}: {:.1f} ms receiving inputs, {:.1f} ms computing, {:.1f} ms sending "
        "results</title>\n",
        partition::escaped(slot.partition.text), (slot.begin_s - slot.given_s) * 1000,
        (slot.end_s - slot.begin_s) * 1000, (slot.sent_s - slot.end_s) * 1000);
    draw_bar(slot.given_s, slot.sent_s, y + kBar / 4, kBar / 2, colour.pale);
    draw_bar(slot.begin_s, slot.end_s, y, kBar, colour.strong);
    svg_ += "</g>\n";
    const double room = x_of(slot.end_s) - x_of(slot.begin_s);
    if (room < static_cast<double>(kLetter * (slot.partition.text.size() + 1))) return;
    svg_ += partition::text_at(static_cast<int>(x_of(slot.begin_s)) + 4, y + 14, "w",
                               slot.partition.text);
  }

  const std::vector<Lane>& lanes_;
  double longest_s_ = 1e-6;
  int bottom_ = 0;
  std::map<WorkerId, partition::Colour> colours_;
  std::string svg_;
};

}  // namespace

std::string to_svg(const std::string& title, const std::vector<Lane>& lanes) {
  return Chart(title, lanes).draw();
}

std::string to_svg(const std::string& title, const std::string& caption,
                   const std::vector<Bar>& bars) {
  constexpr int kRow = 22;
  constexpr int kTextLeft = kWidth - 300;
  std::string body = partition::text_at(20, 34, "h", title);
  int y = kTop - 10;
  for (std::size_t at = 0; at < caption.size(); y += kRow) {
    const std::size_t end = std::min(caption.find(". ", at), caption.size()) + 2;
    body += partition::text_at(20, y, "b", caption.substr(at, end - at));
    at = end;
  }
  double longest_s = 1e-3;
  for (const Bar& bar : bars) longest_s = std::max(longest_s, bar.to_s);
  const double scale = (kTextLeft - kLeft - 10) / longest_s;
  for (const auto& [name, text, from_s, to_s, is_failure] : bars) {
    body += partition::text_at(20, y + 12, "s", name);
    body += fmt::format("<rect x=\"{:.1f}\" y=\"{}\" width=\"{:.1f}\" height=\"14\" {}/>\n",
                        kLeft + from_s * scale, y, std::max(3.0, (to_s - from_s) * scale),
                        is_failure ? R"(fill="#fdecea" stroke="#c0271d" stroke-dasharray="4 2")"
                                   : R"(fill="#1f69b8")");
    body += partition::text_at(kTextLeft, y + 12, is_failure ? "b" : "s",
                               fmt::format("{}, {:.0f} ms", text, (to_s - from_s) * 1000));
    y += kRow;
  }
  body += partition::text_at(kLeft, y + 12, "s", "0");
  body +=
      partition::text_at(kTextLeft - 60, y + 12, "s", fmt::format("{:.0f} ms", longest_s * 1000));
  return fmt::format(fmt::runtime(kHead), kWidth, y + kLine, partition::escaped(title)) + body +
         "</svg>\n";
}

}  // namespace hyps::planning
