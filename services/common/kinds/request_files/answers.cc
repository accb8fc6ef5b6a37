#include "services/common/kinds/request_files/answers.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"

namespace kubus::requests {
namespace {

constexpr size_t kMaxAnswerBytes = 3 << 20;
constexpr int64_t kSecondNs = 1000 * kSecondUs;

// Sums by route and step, which take longer steps to stay within the size of an answer.
class Sums {
 public:
  Sums(int64_t since, int64_t until, int64_t step)
      : since_(since), range_(until - since), step_(std::max<int64_t>(step, 1)) {}

  void add(const Figures& part) {
    merge(part);
    while (bytes_ > kMaxAnswerBytes && step_ <= range_) {
      step_ *= 2;
      bytes_ = 0;
      for (const auto& [key, sum] : std::exchange(sums_, {})) merge(sum);
    }
  }

  std::string records() const {
    std::string out;
    for (const auto& [key, sum] : sums_) out += record_of(sum);
    return out;
  }

 private:
  void merge(const Figures& part) {
    constexpr size_t kHeadBytes = 160, kRowBytes = 240;
    int64_t start = part.start - (part.start - since_) % step_;
    auto [at, is_new] =
        sums_.try_emplace({start, part.route}, Figures{part.route, "", start, step_, {}});
    if (is_new) bytes_ += kHeadBytes + part.route.name.size();
    Figures& sum = at->second;
    sum.seconds = std::max(sum.seconds, part.seconds);
    for (const auto& [place, tally] : part.rows) {
      if (!sum.rows.contains(place)) bytes_ += kRowBytes + place.rule.size() + place.pod.size();
      sum.rows[place] += tally;
    }
  }

  int64_t since_, range_, step_;
  size_t bytes_ = 0;
  std::map<std::pair<int64_t, RouteName>, Figures> sums_;
};

// Returns the whole lines of a file that are in the range.
std::string lines_within(const KeptFile& file, const std::string& since, const std::string& until) {
  std::string text = read_or_empty(file.path), out;
  std::string_view rest = std::string_view(text).substr(0, text.rfind('\n') + 1);
  while (!rest.empty()) {
    std::string_view line = take_until(&rest, '\n'), time = line.substr(0, since.size());
    if (time > since && time <= until) out.append(line).append("\n");
  }
  return out;
}

}  // namespace

std::string read_figures(const std::string& dir, const Inquiry& inquiry) {
  const kept::Query& query = inquiry.query;
  int64_t since = std::max<int64_t>(inquiry.since_ns / kSecondNs, 0),
          until = query.until_ns / kSecondNs;
  bool of_route = query.owner.starts_with("ingress-") || query.owner.starts_with("httproute-");
  Sums sums(since, until, query.step_seconds);
  for (const auto& files : files_by_route(dir, inquiry.ns, of_route ? query.owner : "")) {
    // The minutes repeat the intervals that are still there.
    auto first = std::ranges::find(files, Series::kIntervals, &KeptFile::series);
    int64_t minutes_end = first == files.end() ? until : first->start_us / kSecondUs / 60 * 60;
    for (const KeptFile& file : files) {
      int64_t end = file.series == Series::kMinutes ? std::min(until, minutes_end) : until;
      if (file.series == Series::kLines || file.revision <= query.after || file.written < since ||
          std::max(file.start_us / kSecondUs, since) >= end)
        continue;
      each_record(read_or_empty(file.path), [&](Figures part) {
        if (!of_route && !query.owner.empty())
          std::erase_if(part.rows,
                        [&](const auto& row) { return !counts_for(row.first, query.owner); });
        if (part.start < since || part.start >= end || part.rows.empty()) return;
        if (!query.detailed) part.rows = {{Place(), part.sum()}};
        sums.add(part);
      });
    }
  }
  return sums.records();
}

std::string read_access_log(const std::string& dir, const Inquiry& inquiry) {
  if (inquiry.query.owner.empty()) return "";
  auto routes = files_by_route(dir, inquiry.ns, inquiry.query.owner);
  if (routes.empty()) return "";
  std::vector<KeptFile>& files = routes[0];
  int64_t since_us = std::max<int64_t>(inquiry.since_ns / 1000, 0),
          until_us = inquiry.query.until_ns / 1000;
  std::erase_if(files, [&](const KeptFile& file) {
    return file.series != Series::kLines || file.revision <= inquiry.query.after ||
           file.start_us > until_us || file.written + 1 < since_us / kSecondUs;
  });
  std::string since = codec::format_micro_time(since_us),
              until = codec::format_micro_time(until_us);
  size_t first = inquiry.tail_lines ? files.size() : 0;
  int64_t surplus = -inquiry.tail_lines.value_or(0);
  while (first > 0 && surplus < 0)
    surplus += std::ranges::count(lines_within(files[--first], since, until), '\n');
  for (; first < files.size(); ++first) {
    std::string lines = lines_within(files[first], since, until);
    std::string_view page = lines;
    for (; surplus > 0; --surplus) take_until(&page, '\n');
    if (!page.empty()) return std::string(page.substr(0, page.rfind('\n', kMaxAnswerBytes) + 1));
  }
  return "";
}

}  // namespace kubus::requests
