#include "services/common/kinds/request_files/answers.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"

namespace kubus::requests {
namespace {

constexpr size_t kMaxAnswerBytes = 3 << 20;
constexpr int64_t kSecondNs = 1000 * kSecondUs;

// What differs between the sums of requests and of calls.
RouteName group_of(const Figures& figures) {
  return figures.route;
}
RouteName group_of(const calls::Figures& figures) {
  return {figures.ns, "", ""};
}
Tally& row_for(const Place& place, Figures* sum) {
  return sum->rows[place];
}
using requests::row_for;
size_t row_bytes(const Place& place) {
  return 240 + place.rule.size() + place.pod.size();
}
size_t row_bytes(const calls::Place& place) {
  return 140 + place.workload.size() + place.pod.size() + place.peer.name.size();
}

// Sums by route and step, which take longer steps to stay within the size of an answer.
template <class F>
class Sums {
 public:
  Sums(int64_t since, int64_t until, int64_t step)
      : since_(since), range_(until - since), step_(std::max<int64_t>(step, 1)) {}

  void add(F part) {
    merge(std::move(part));
    while (bytes_ > kMaxBytes && step_ <= range_) {
      step_ *= 2;
      bytes_ = 0;
      for (auto& [key, sum] : std::exchange(sums_, {})) merge(std::move(sum));
    }
  }

  std::string records() const {
    std::string out;
    for (const auto& [key, sum] : sums_) out += record_of(sum);
    return out;
  }

 private:
  // Readers of 0.3.0 accept up to 4 MiB, but never ask for calls.
  static constexpr size_t kMaxBytes = std::is_same_v<F, Figures> ? kMaxAnswerBytes : 8 << 20;

  void merge(F part) {
    constexpr size_t kHeadBytes = 160;
    const auto rows = std::exchange(part.rows, {});
    part.start -= (part.start - since_) % step_;
    auto [at, is_new] = sums_.try_emplace({part.start, group_of(part)}, part);
    if (is_new) bytes_ += kHeadBytes + at->first.second.name.size();
    F& sum = at->second;
    sum.seconds = std::max({sum.seconds, part.seconds, step_});
    for (const auto& [place, tally] : rows) {
      const size_t before = sum.rows.size();
      row_for(place, &sum) += tally;
      if (sum.rows.size() > before) bytes_ += row_bytes(place);
    }
  }

  int64_t since_, range_, step_;
  size_t bytes_ = 0;
  std::map<std::pair<int64_t, RouteName>, F> sums_;
};

bool is_call_of(const calls::Place& place, std::string_view owner) {
  std::string_view kind = take_until(&owner, '-'), workload = place.workload;
  if (kind == "service")
    return place.peer.type == calls::PeerType::kService && place.peer.name == owner;
  if (kind == "pod") return place.pod == owner;
  return take_until(&workload, '/') == kind && workload == owner;
}

bool is_route_owner(std::string_view owner) {
  return owner.starts_with("ingress-") || owner.starts_with("httproute-") ||
         owner.starts_with("grpcroute-");
}

// These reduce a record to the rows that the query needs.
void select_rows(const kept::Query& query, Figures* part) {
  std::erase_if(part->rows, [&](const auto& row) {
    if (is_route_owner(query.owner)) return part->route.owner() != query.owner;
    return !query.owner.empty() && !counts_for(row.first, query.owner);
  });
  if (!query.detailed && !part->rows.empty()) part->rows = {{Place(), part->sum()}};
}
void select_rows(const kept::Query& query, calls::Figures* part) {
  for (const auto& [place, tally] : std::exchange(part->rows, {})) {
    if (query.owner.empty() || is_call_of(place, query.owner))
      part->rows[{place.workload, query.detailed ? place.pod : "", place.peer}] += tally;
  }
}

// Returns the records of an answer.
template <class F>
std::string sum_files(const std::vector<std::vector<KeptFile>>& routes, const Inquiry& inquiry,
                      Series intervals, Series minutes) {
  const kept::Query& query = inquiry.query;
  int64_t since = std::max<int64_t>(inquiry.since_ns / kSecondNs, 0),
          until = query.until_ns / kSecondNs;
  Sums<F> sums(since, until, query.step_seconds);
  for (const auto& files : routes) {
    // The minutes repeat the intervals that are still there.
    auto first = std::ranges::find(files, intervals, &KeptFile::series);
    int64_t minutes_end = first == files.end() ? until : first->start_us / kSecondUs / 60 * 60;
    for (const KeptFile& file : files) {
      if (file.series != intervals && file.series != minutes) continue;
      int64_t end = file.series == minutes ? std::min(until, minutes_end) : until;
      if (file.revision <= query.after || file.written < since ||
          std::max(file.start_us / kSecondUs, since) >= end)
        continue;
      const std::function<void(F)> add = [&](F part) {
        if (part.start < since || part.start >= end) return;
        select_rows(query, &part);
        if (!part.rows.empty()) sums.add(std::move(part));
      };
      each_record(read_or_empty(file.path), add);
    }
  }
  return sums.records();
}

template <class F>
std::string sum_records(std::string_view records, const Inquiry& inquiry) {
  const int64_t since = std::max<int64_t>(inquiry.since_ns / kSecondNs, 0),
                until = inquiry.query.until_ns / kSecondNs;
  Sums<F> sums(since, until, inquiry.query.step_seconds);
  const std::function<void(F)> add = [&](F part) {
    if (part.start < since || part.start >= until) return;
    if (!inquiry.ns.empty() && group_of(part).ns != inquiry.ns) return;
    select_rows(inquiry.query, &part);
    if (!part.rows.empty()) sums.add(std::move(part));
  };
  each_record(records, add);
  return sums.records();
}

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
  const std::string& owner = inquiry.query.owner;
  return sum_files<Figures>(files_by_route(dir, inquiry.ns, is_route_owner(owner) ? owner : ""),
                            inquiry, Series::kIntervals, Series::kMinutes);
}

std::string read_calls(const std::string& dir, const Inquiry& inquiry) {
  return sum_files<calls::Figures>(files_by_route(dir, inquiry.ns, ""), inquiry,
                                   Series::kCallIntervals, Series::kCallMinutes);
}

std::string sum_figures(std::string_view records, const Inquiry& inquiry) {
  return sum_records<Figures>(records, inquiry);
}

std::string sum_calls(std::string_view records, const Inquiry& inquiry) {
  return sum_records<calls::Figures>(records, inquiry);
}

calls::Tally& row_for(calls::Place place, calls::Figures* sum) {
  constexpr ptrdiff_t kMaxRowsOfPod = 64;
  auto& rows = sum->rows;
  if (place.peer.type != calls::PeerType::kAddress || rows.contains(place)) return rows[place];
  const calls::Place others{place.workload, place.pod, {calls::PeerType::kOthers, ""}};
  const auto first = rows.lower_bound({place.workload, place.pod, {}});
  if (std::distance(first, rows.lower_bound(others)) >= kMaxRowsOfPod) place = others;
  return rows[place];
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
