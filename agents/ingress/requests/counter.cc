#include "agents/ingress/requests/counter.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "bus/request_subjects.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::ingress {
namespace {

using requests::kIntervalSeconds;
using requests::kSecondUs;
using requests::Series;

constexpr int kNotFoundStatus = 404, kWrongMethodStatus = 405, kNotImplementedStatus = 501;
// haproxy may hold reports while the agent is away. Older ones don't count for the present.
constexpr int64_t kMaxReportAgeMs = 10'000;

template <class Map, class Present>
void renew(Map* known, Present present, int64_t now, int64_t keep_seconds) {
  for (auto& [key, entry] : *known) {
    if (entry.gone_at == 0) entry.gone_at = now;
  }
  std::erase_if(*known,
                [&](const auto& entry) { return now - entry.second.gone_at > keep_seconds; });
  for (auto& [key, value] : present) (*known)[key] = {std::move(value)};
}

}  // namespace

RequestCounter::RequestCounter(bus::Ports ports, const ClusterName& cluster, std::string node,
                               std::shared_ptr<requests::Appender> files)
    : ports_(ports), subjects_(cluster), node_(std::move(node)), files_(std::move(files)) {}

RequestCounter::~RequestCounter() {
  // Otherwise this minute would be missing once its intervals have expired.
  for (const auto& [name, route] : gathered_) {
    if (!files_) return;
    requests::Appender own(files_->dir(), UINT64_MAX);  // a worker may still use the other
    const requests::Figures& minute = route.minute;
    if (!minute.rows.empty())
      (void)own.append({name, route.revision, Series::kMinutes, minute.start * kSecondUs,
                        requests::record_of(minute)});
    if (!route.lines.bytes.empty())
      (void)own.append(
          {name, route.revision, Series::kLines, route.lines.start_us, route.lines.bytes});
  }
}

void RequestCounter::set_targets(Targets targets) {
  constexpr int64_t kKeepPodSeconds = 300;
  int64_t now = ports_.clock.wall_seconds();
  std::set<RuleMetrics::Key> present;
  std::set<std::string> uids;
  for (const auto& [id, rule] : targets.rules) {
    present.emplace(rule.route, rule.text);
    uids.insert(rule.uid);
  }
  metrics_.keep_only([&](const RuleMetrics::Key& key) { return present.contains(key); });
  renew(&rules_, std::move(targets.rules), now, KnownPages::kKeepSeconds);
  // Another route, even another namespace, may get the name of one that is gone.
  std::erase_if(rules_, [&](const auto& entry) { return !uids.contains(entry.second.value.uid); });
  renew(&pods_, std::move(targets.pods), now, kKeepPodSeconds);
  logs_access_ = targets.logs_access && files_;
  resolved_.clear();
}

void RequestCounter::add(std::string_view lines) {
  if (!timer_) arm();
  int64_t now_ms = ports_.clock.wall_ns() / 1'000'000;
  std::string room;
  while (!lines.empty()) {
    const std::string_view line = without_origin(take_until(&lines, '\n'), &room);
    if (auto report = parse_report(line)) count(*report, now_ms);
  }
}

std::string RequestCounter::log_test(const Report& report) {
  if (!timer_) arm();
  const Resolved& to = resolve(report.target);
  if (to.route != nullptr && logs_access_) log(report, to, report.ended_ms);
  return to.pod;
}

void RequestCounter::count(const Report& report, int64_t now_ms) {
  bool unmatched = report.target.starts_with(kHostMark);
  const Resolved& to = resolve(unmatched ? "" : report.target);
  if (to.route == nullptr) return;
  if (logs_access_) log(report, to, now_ms);
  if (now_ms - report.ended_ms > kMaxReportAgeMs) return;
  int64_t now = now_ms / 1000;
  if (unmatched) count_former_page(report, now);
  if (to.tally == nullptr) return;
  // Servers answer so to a method that a scanner has made up.
  bool made_up = report.status == kNotImplementedStatus &&
                 pages_.last_answer(to.host, report.page, now).rule == 0;
  to.tally->count(made_up ? kWrongMethodStatus : report.status, report.latency_ms);
  // A redirect proves nothing: one to HTTPS or to a login answers for any path.
  if (report.status < 300) pages_.add(to.host, report.page, {to.rule, to.edition}, now);
  if (report.status / 100 != 4 || report.status == kClientLeft) return;
  // Other refusals are the clients' own business, unless nobody has got the page since its route
  // was edited.
  KnownPages::Answer last = pages_.last_answer(to.host, report.page, now);
  if (last.rule != 0 && (report.status == kNotFoundStatus || last.edition != to.edition))
    ++to.tally->missing_pages;
}

// A page whose rule has been edited away counts for the route that had it.
void RequestCounter::count_former_page(const Report& report, int64_t now) {
  std::string host(report.target.substr(1, report.target.find(' ') - 1));
  std::string wildcard = "*" + host.substr(std::min(host.find('.'), host.size()));
  for (const std::string& name : {host, wildcard, std::string()}) {
    auto known = rules_.find(pages_.last_answer(name, report.page, now).rule);
    if (known == rules_.end() || known->second.gone_at == 0) continue;
    const Rule& rule = known->second.value;
    requests::Tally& tally =
        gathered_of(rule.route, rule.revision).interval.rows[{rule.text, "", ""}];
    tally.count(kNotFoundStatus, report.latency_ms);
    ++tally.missing_pages;
    return;
  }
}

const RequestCounter::Resolved& RequestCounter::resolve(std::string_view target) {
  if (auto known = resolved_.find(target); known != resolved_.end()) return known->second;
  Resolved& out = resolved_[std::string(target)];
  if (target.find(kRuleMark) == target.npos) {
    out.route = &gathered_of({"", "nodes", node_}, 1);
    out.tail = " - -\n";
    return out;
  }
  std::string_view backend = take_until(&target, kRuleMark);
  out.rule = parse_integer<uint64_t>(take_until(&target, ' '), 16).value_or(0);
  auto known = rules_.find(out.rule);
  if (known == rules_.end()) return out;
  const Rule& rule = known->second.value;
  requests::Place place{rule.text, "", target == "-" ? "" : std::string(target)};
  std::string_view ns = take_until(&backend, ':'), name = take_until(&backend, ':');
  if (std::string service = fmt::format("{}/{}", ns, name); pods_.contains(service)) {
    place.service = ns == rule.route.ns ? std::string(name) : service;
    if (auto pod = pods_.find(service + " " + place.pod); pod != pods_.end())
      place.pod = pod->second.value;
  }
  out.route = &gathered_of(rule.route, rule.revision);
  out.tally = &out.route->interval.rows[place];
  out.host = rule.host;
  out.pod = place.pod;
  out.edition = rule.edition;
  out.tail = fmt::format(" {} {}\n", place.pod.empty() ? "-" : place.pod, rule.text);
  return out;
}

RequestCounter::Gathered& RequestCounter::gathered_of(const requests::RouteName& route,
                                                      uint64_t revision) {
  Gathered& out = gathered_[route];
  if (revision <= out.revision) return out;
  // The revision decides who may read them.
  keep_lines(&out);
  keep(out, Series::kMinutes, &out.minute);
  out.revision = revision;
  out.interval.route = out.minute.route = out.lines.route = route;
  return out;
}

void RequestCounter::log(const Report& report, const Resolved& to, int64_t now_ms) {
  constexpr size_t kWriteBytes = 128 << 10, kSecondBytes = sizeof "2000-01-01T00:00:00";
  // Readers continue after the time of their last line, so no two are equal. Only a clock that is
  // set back breaks the order.
  int64_t us = 1000 * std::min(report.ended_ms, now_ms);
  if (last_line_us_ - us < 1000 * kMaxReportAgeMs) us = std::max(us, last_line_us_ + 1);
  if (std::exchange(last_line_us_, us) / kSecondUs != us / kSecondUs)
    last_second_ = codec::format_micro_time(us).substr(0, kSecondBytes);
  std::string& text = to.route->lines.bytes;
  if (text.empty()) to.route->lines.start_us = us;
  // fmt::format would take longer than all else that a request costs the agent.
  text.append(last_second_).append(fmt::format_int(kSecondUs + us % kSecondUs).c_str() + 1);
  text.append("Z ").append(report.client).append(" ");
  bool plain = std::ranges::all_of(report.request, [](char c) { return c >= ' ' && c <= '~'; });
  plain ? text.append(report.request) : text.append(printable(report.request));
  text.append(" ").append(fmt::format_int(report.status).c_str()).append(" ").append(report.bytes);
  text.append("B ").append(fmt::format_int(report.latency_ms).c_str()).append("ms").append(to.tail);
  if (text.size() >= kWriteBytes) keep_lines(to.route);
}

void RequestCounter::arm() {
  constexpr bus::Duration kInterval = std::chrono::seconds(kIntervalSeconds),
                          kMargin = std::chrono::milliseconds(20);
  bus::Duration now(ports_.clock.wall_ns());
  interval_ = now / kInterval * kIntervalSeconds;
  timer_ = ports_.clock.after(kInterval - now % kInterval + kMargin, [this] { on_interval(); });
}

void RequestCounter::on_interval() {
  resolved_.clear();
  int64_t minute = interval_ / 60 * 60;
  bool minute_ends = ports_.clock.wall_seconds() / 60 * 60 != minute;
  for (auto& [name, route] : gathered_) {
    keep_lines(&route);
    std::erase_if(route.interval.rows, [](const auto& row) { return row.second.total() == 0; });
    route.interval.start = interval_;
    route.interval.seconds = kIntervalSeconds;
    route.minute.start = minute;
    route.minute.seconds = 60;
    for (const auto& [place, tally] : route.interval.rows) route.minute.rows[place] += tally;
    metrics_.add(route.interval);
    publish(route.interval);
    keep(route, Series::kIntervals, &route.interval);
    if (minute_ends) keep(route, Series::kMinutes, &route.minute);
  }
  if (minute_ends) gathered_.clear();
  gathered_.empty() ? timer_.reset() : arm();
}

void RequestCounter::publish(requests::Figures figures) {
  constexpr size_t kMaxRows = 1000;  // which fit into a message
  const requests::RouteName& route = figures.route;
  figures.node = node_;
  for (auto rest = std::exchange(figures.rows, {}); !rest.empty(); figures.rows.clear()) {
    while (!rest.empty() && figures.rows.size() < kMaxRows)
      figures.rows.insert(rest.extract(rest.begin()));
    ports_.bus.publish(bus::request_figures(subjects_, route.ns, route.resource, route.name, node_),
                       as_bytes(requests::encode(figures)));
  }
}

void RequestCounter::keep(const Gathered& route, Series series, requests::Figures* figures) {
  if (files_ && !figures->rows.empty())
    write({figures->route, route.revision, series, figures->start * kSecondUs,
           requests::record_of(*figures)});
  figures->rows.clear();
}

void RequestCounter::keep_lines(Gathered* route) {
  requests::Entries& lines = route->lines;
  if (!lines.bytes.empty())
    write({lines.route, route->revision, Series::kLines, lines.start_us,
           std::exchange(lines.bytes, {})});
}

void RequestCounter::write(requests::Entries entries) {
  constexpr size_t kMaxUnwritten = 16 << 20;
  auto report = [this](const std::string& trouble) {
    if (std::exchange(trouble_, trouble) != trouble) ports_.log.warn(trouble);
  };
  if (unwritten_bytes_ > kMaxUnwritten)
    return report("the disk is too slow, so some requests aren't kept");
  size_t bytes = entries.bytes.size();
  unwritten_bytes_ += bytes;
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      "requests",
      [files = files_, result, entries = std::move(entries)] { *result = files->append(entries); },
      lifetime_.bind([this, result, bytes, report] {
        unwritten_bytes_ -= bytes;
        if (!*result) report(result->error().message);
      }));
}

}  // namespace kubus::ingress
