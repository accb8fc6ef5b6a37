#include "services/history/explanation/place/traffic.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/quantity.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/explanation/record/new_output.h"
#include "services/history/explanation/record/witness.h"
#include "services/history/kept/gauges.h"

namespace kubus::explanation {
namespace {

using requests::percent_text;
using requests::share_of;
using requests::Signal;

constexpr int64_t kLookBackSeconds = 600, kKeptSeconds = 86'400, kLatestSeconds = 12,
                  kMinuteSeconds = 60;
constexpr const char* kOtherRequests =
    "requests that don't pass an Ingress or a Gateway of Kubus, or haven't ended";

Traffic measure(Reader& reader, const std::string& ns, const std::string& owner, int64_t since) {
  Traffic out;
  if (reader.options().gauges == nullptr) {
    out.unchecked = {"figures of requests and logs, which only the nodes have"};
    return out;
  }
  kept::Query query{.until_ns = reader.now_ns(),
                    .owner = owner,
                    .step_seconds = requests::kIntervalSeconds,
                    .detailed = !owner.empty()};
  auto measured = reader.options().gauges->requests(ns, query, since / 60 * 60);
  if (!measured) {
    Code code = measured.error().code;
    out.unchecked = {code == Code::kForbidden
                         ? "requests, because you may not list pods.metrics.k8s.io"
                     : code == Code::kMethodNotAllowed
                         ? "figures of requests and logs, which only the nodes have"
                         : "requests: " + measured.error().message};
    return out;
  }
  out.known = true;
  out.figures = std::move(measured->figures);
  for (const std::string& line : measured->missing)
    out.unchecked.push_back("the requests of " + line);
  out.unchecked.emplace_back(kOtherRequests);
  return out;
}

requests::Tally sum_since(const Traffic& traffic, int64_t since, int64_t until = INT64_MAX) {
  requests::Tally out;
  for (const requests::Figures& one : traffic.figures) {
    // Older figures have steps of a minute, which count if they reach into the range.
    const int64_t last = one.start + std::max<int64_t>(one.seconds - requests::kIntervalSeconds, 0);
    if (last >= since && one.start < until) out += one.sum();
  }
  return out;
}

std::string lately_text(Reader& reader, const Traffic& traffic) {
  requests::Tally sum = sum_since(traffic, reader.now_ns() / kSecond - kLatelySeconds);
  if (sum.total() == 0) return "no request has passed an Ingress in the last 5 minutes";
  return fmt::format(
      "of {} request{} in the last 5 minutes, {} got 5xx and {} 4xx; 95 % took up to {}",
      sum.total(), sum.total() == 1 ? "" : "s", sum.errors(), sum.client_errors(),
      requests::latency_text(sum.quantile_ms(0.95)));
}

// A site with few visitors can have failed its test requests, unless a release has followed them.
void add_failed_tests(Reader& reader, const ObjectKey& route, Traffic* traffic) {
  constexpr uint64_t kFewRequests = 20;
  const int64_t now = reader.now_ns() / kSecond;
  if (!traffic->known || sum_since(*traffic, now - kLatelySeconds).total() >= kFewRequests) return;
  const std::vector<requests::Figures> tests = reader.options().gauges->test_requests(
      {route.ns, std::string(route.kind->builtin_resource()), route.name},
      (now - requests::kRecentSeconds) * kSecond, reader.now_ns());
  if (tests.empty() || tests.back().sum().errors() == 0) return;
  const std::vector<int64_t> releases = times_of_last_commands(reader, route.ns, 1);
  if (!releases.empty() && releases[0] >= tests.back().start) return;
  traffic->figures.insert(traffic->figures.end(), tests.begin(), tests.end());
  std::ranges::stable_sort(traffic->figures, {}, &requests::Figures::start);
  traffic->has_tests = true;
}

Traffic with_refusals(Traffic traffic) {
  for (requests::Figures& one : traffic.figures) {
    for (auto& [place, tally] : one.rows) {
      tally.missing_pages = tally.client_errors();
      tally.statuses[4] = 0;  // the 5xx of a restart can precede them
    }
  }
  traffic.rise = requests::find_rise(traffic.figures, traffic.limits);
  if (traffic.rise && traffic.rise->signal == Signal::kMissingPages && traffic.rise->earliest != 0)
    traffic.oddity = Traffic::Oddity::kRefusals;
  return traffic;
}

// Requests that hang are counted only at their timeout. So this adds one that has timed out for
// each step since the last request, if they had been steady.
Traffic with_silence(Traffic traffic, int64_t now) {
  constexpr int64_t kSilentSeconds = 15, kSteadySeconds = 90, kSteadySteps = 10;
  constexpr int kTimedOut = 504;
  auto just_before = [&](const requests::Figures& one) {
    return one.start >= now - kSilentSeconds - kSteadySeconds;
  };
  if (sum_since(traffic, now - kSilentSeconds).total() > 0 ||
      std::ranges::count_if(traffic.figures, just_before) < kSteadySteps)
    return traffic;
  requests::Figures step = traffic.figures.back();
  const int64_t start = step.start + step.seconds;
  step.seconds = requests::kIntervalSeconds;
  for (auto& [place, tally] : step.rows) (tally = {}).count(kTimedOut, 0);
  for (step.start = start; step.start < now; step.start += step.seconds)
    traffic.figures.push_back(step);
  traffic.rise = requests::rise_at(traffic.figures, Signal::kErrors, start, {});
  traffic.oddity = Traffic::Oddity::kSilence;
  return traffic;
}

Traffic with_oddity(const Traffic& plain, int64_t now) {
  const requests::Tally latest = sum_since(plain, now - kLatestSeconds);
  if (plain.rise && plain.rise->bad_of(latest) > 0) return plain;
  Traffic odd = latest.client_errors() > 0 ? with_refusals(plain) : with_silence(plain, now);
  // After errors, a silence is that of visitors who have given up.
  const bool replaces = !plain.rise || plain.rise->signal == Signal::kLatency ||
                        odd.oddity == Traffic::Oddity::kRefusals;
  if (odd.oddity != Traffic::Oddity::kNone && replaces) return odd;
  const requests::Tally minute = sum_since(plain, now - kMinuteSeconds);
  if (plain.rise || minute.errors() <= minute.successes()) return plain;
  odd = plain;
  odd.rise = requests::rise_at(plain.figures, Signal::kErrors, now - kMinuteSeconds, {});
  odd.oddity = Traffic::Oddity::kFewErrors;
  return odd;
}

bool has_lately_failed(const Traffic& traffic, int64_t now) {
  const requests::Tally latest = sum_since(traffic, now - 2 * kLatestSeconds);
  return latest.errors() + latest.client_errors() > 0;
}

// Reads without recording a missing right: the object only refines what is measured.
Object read_if_permitted(Reader& reader, const ObjectKey& key) {
  auto found =
      inquiry::read_objects(reader, {key.kind, key.ns, {key.name}}, "", "", reader.options().at);
  return found ? found->front() : Object();
}

void check_logs(Reader& reader, const Object& object, Explanation* out) {
  constexpr size_t kMinRepeats = 3;
  constexpr int64_t kStillSeconds = 30;
  if (reader.options().gauges == nullptr || !diagnosis::is_workload(object.kind())) return;
  std::vector<Object> pods = object.kind().builtin_name() == "Pod"
                                 ? std::vector{object}
                                 : some_pods_of(reader, object, {});
  std::erase_if(pods, [](const Object& pod) { return pod.field("status.phase") != "Running"; });
  if (pods.empty()) return;
  const Object& pod = *std::ranges::max_element(pods, {}, diagnosis::creation_of);
  int64_t now = reader.now_ns() / kSecond;
  auto output = new_output_of(reader, pod, pod, now - kLookBackSeconds);
  (output ? out->checked : out->unchecked)
      .push_back(fmt::format("the log of {}", name_in(pod.key(), out->subject.ns)));
  if (!output || output->repeats < kMinRepeats) return;
  boost::json::object whole = json_of(pod);
  std::string last;
  for (const auto& container : array_in(object_in(whole, "spec"), "containers")) {
    auto text = reader.options().gauges->log(pod.key(), string_in(container, "name"),
                                             (now - kStillSeconds) * kSecond, reader.now_ns());
    if (text) last += *text;
  }
  out->error = compare_output(output->earlier, last).error;
  if (out->error.empty()) return;
  out->summary = fmt::format("Its Pods run, but have logged {}errors in the last {} seconds",
                             output->has_past ? "new " : "", kStillSeconds);
  out->output = {out->error};
}

}  // namespace

ObjectKey route_key(const requests::RouteName& route) {
  return {&requests::route_kind(route.resource), route.ns, route.name};
}

bool is_warning(std::string_view reason) {
  using enum diagnosis::Reason;
  return reason == name_of(kCertificateFailed) || reason == name_of(kCertificateExpiring);
}

requests::Tally covered_by(const requests::Rise& rise, const requests::Figures& step) {
  requests::Tally sum;
  for (const auto& [place, tally] : step.rows) {
    if (rise.covers(place)) sum += tally;
  }
  return sum;
}

std::vector<Object> some_routes_in(Reader& reader, const std::string& ns, size_t limit) {
  std::vector<Object> out;
  for (const std::string_view resource : {"ingresses", "httproutes"}) {
    const std::vector<Object> all = reader.list_if_permitted(requests::route_kind(resource), ns);
    out.insert(out.end(), all.begin(), all.end());
  }
  out.resize(std::min(out.size(), limit));
  return out;
}

Traffic traffic_of(Reader& reader, const Object& object) {
  if (!kept::has_requests(object.kind())) return {};
  int64_t now = reader.now_ns() / kSecond;
  auto since = [&](int64_t time) {
    return measure(reader, std::string(object.ns()),
                   kept::owner_name(object.kind().kind, object.name()),
                   std::max(time, now - kKeptSeconds));
  };
  Traffic out = since(now - requests::kRecentSeconds);
  bool is_route = requests::is_route(object.kind().builtin_resource());
  std::set<ObjectKey> routes;
  if (is_route) routes.insert(object.key());
  if (is_route) add_failed_tests(reader, object.key(), &out);
  for (const requests::Figures& one : out.figures) routes.insert(route_key(one.route));
  requests::Limits limits;
  std::optional<diagnosis::BadRequests> recorded;
  for (const ObjectKey& key : routes) {
    Object route = read_if_permitted(reader, key);
    if (!route || recorded) continue;
    recorded =
        diagnosis::bad_requests_in(read_if_permitted(reader, diagnosis::problem_key(key)), route);
    if (recorded || routes.size() == 1)
      limits = requests::limits_in(route.annotation(requests::kLimitsAnnotation).value_or(""));
  }
  if (recorded && recorded->start < now - kLatelySeconds)
    out = since(recorded->start - kLookBackSeconds);
  out.rise = requests::find_rise(out.figures, limits);
  // The pages have answered by another route, until this one took them.
  if (int64_t created = diagnosis::creation_of(object);
      is_route && out.rise && out.rise->signal == Signal::kMissingPages &&
      out.rise->earliest == 0 && created > out.rise->start - kLatelySeconds)
    out.rise->earliest = created;
  if (out.rise && out.rise->earliest == 0) {
    Traffic longer = since(0);
    longer.rise = requests::find_rise(longer.figures, limits);
    if (longer.rise) out = std::move(longer);
  }
  out.limits = limits;
  if (out.rise || !recorded) return out;
  requests::Rise rise =
      requests::rise_at(out.figures, requests::kSignals[recorded->signal], recorded->start, limits);
  // The route's Problem may be about another of its backends.
  if (is_route ||
      (rise.lasts &&
       rise.share_in(rise.after) >
           limits.of(rise.signal).share.value_or(2 * rise.share_in(rise.before) + 0.02)))
    out.rise = rise;
  return out;
}

Traffic odd_traffic_of(Reader& reader, const Object& object) {
  constexpr size_t kMaxReleases = 4;
  constexpr int64_t kSameOnsetSeconds = 20;
  const int64_t now = reader.now_ns() / kSecond;
  const Traffic all = traffic_of(reader, object);
  const Traffic whole = with_oddity(all, now);
  if (!whole.rise && !has_lately_failed(all, now)) return whole;
  // Incidents that follow each other closely look like one, or like noise. But if requests were
  // good after a release, then what fails now has begun since.
  for (const int64_t time :
       times_of_last_commands(reader, std::string(object.ns()), kMaxReleases)) {
    Traffic part = all;
    part.since = time;
    std::erase_if(part.figures, [&](const requests::Figures& one) { return one.start <= time; });
    part.rise = requests::find_rise(part.figures, part.limits);
    part = with_oddity(part, now);
    if (!part.rise || part.rise->earliest == 0) continue;
    const bool is_same = whole.rise && whole.rise->start + kSameOnsetSeconds > part.rise->start;
    return is_same ? whole : part;
  }
  return whole;
}

std::string oddity_text(Reader& reader, const Traffic& traffic) {
  KUBUS_CHECK(traffic.rise && traffic.oddity != Traffic::Oddity::kNone);
  const requests::Rise& rise = *traffic.rise;
  if (traffic.oddity == Traffic::Oddity::kFewErrors) return impact_of(rise);
  if (traffic.oddity == Traffic::Oddity::kSilence)
    return fmt::format("no request has ended for {} seconds",
                       reader.now_ns() / kSecond - rise.start);
  return fmt::format("{} of its latest requests got 4xx, and {} before",
                     percent_text(rise.share_in(rise.after)),
                     percent_text(rise.share_in(rise.before)));
}

std::string impact_of(const requests::Rise& rise, bool past) {
  std::string which = fmt::format("{} of {}", percent_text(rise.share_in(rise.after)),
                                  rise.rule.empty() ? "its requests" : "the requests of one rule");
  if (rise.signal == Signal::kErrors)
    return fmt::format("{} {} with {}", which, past ? "failed" : "fail", rise.after.last_error);
  if (rise.signal == Signal::kMissingPages)
    return which + (past ? " got" : " get") + " 4xx for pages that used to answer";
  return fmt::format("{} {} more than {}", which, past ? "took" : "take",
                     requests::latency_text(static_cast<double>(requests::kBoundsMs[rise.bucket])));
}

std::optional<diagnosis::Finding> request_finding_of(Reader& reader, const Object& object) {
  if (reader.options().gauges == nullptr || object.terminating()) return std::nullopt;
  auto rise = traffic_of(reader, object).rise;
  if (!rise) return std::nullopt;
  return diagnosis::finding_of(object,
                               diagnosis::kRequestReasons[static_cast<size_t>(rise->signal)],
                               impact_of(*rise), rise->start);
}

void add_request_findings(Reader& reader, const std::string& ns,
                          std::vector<diagnosis::Finding>* findings, Overview* out) {
  Traffic all = measure(reader, ns, "", reader.now_ns() / kSecond - requests::kRecentSeconds);
  std::map<requests::RouteName, std::vector<requests::Figures>> by_route;
  for (const requests::Figures& one : all.figures) by_route[one.route].push_back(one);
  constexpr size_t kMaxCloserLooks = 8;
  size_t closer_looks = 0;
  for (const auto& [name, figures] : by_route) {
    ObjectKey key = route_key(name);
    const auto known = std::ranges::find(*findings, key, &diagnosis::Finding::subject);
    if (known != findings->end() && !is_warning(name_of(known->reason))) continue;
    if (Traffic odd = with_refusals({figures});
        odd.oddity != Traffic::Oddity::kNone &&
        sum_since({figures}, reader.now_ns() / kSecond - 60).client_errors() > 0)
      all.unchecked.insert(all.unchecked.begin(), fmt::format("why, at {}, {}", name_in(key, ns),
                                                              oddity_text(reader, odd)));
    // The sums can hide a small rule, so some routes with any errors get a closer look too.
    requests::Tally last = sum_since({figures}, reader.now_ns() / kSecond - 60);
    if (!requests::find_rise(figures, {})) {
      if (last.errors() + last.missing_pages == 0) continue;
      if (closer_looks++ == kMaxCloserLooks)
        all.unchecked.emplace_back("single rules of further routes that had some errors");
      if (closer_looks > kMaxCloserLooks) continue;
    }
    Object route = read_if_permitted(reader, key);
    if (!route)
      all.unchecked.push_back(name_in(key, ns) +
                              ", which had bad requests, but is gone or hidden from you");
    auto found = route ? request_finding_of(reader, route) : std::nullopt;
    if (!found) continue;
    if (known != findings->end()) findings->erase(known);
    findings->push_back(*std::move(found));
  }
  if (!findings->empty()) return;
  out->checked = {"the state of workloads, Services, routes and volumes"};
  if (all.known) out->checked.push_back(lately_text(reader, all));
  out->unchecked = all.unchecked;
  if (all.known)
    out->unchecked.emplace_back(
        "calls and logs, which `kubus why KIND/NAME` reads for one workload");
}

void describe_checks(Reader& reader, const Object& object, Explanation* out) {
  if (!kept::has_requests(object.kind())) return;
  Traffic traffic = traffic_of(reader, object);
  out->checked.emplace_back("its state");
  out->unchecked = traffic.unchecked;
  if (traffic.known) {
    std::string& text = out->measured.emplace_back(lately_text(reader, traffic) + ".");
    text[0] = static_cast<char>(std::toupper(text[0]));
    check_logs(reader, object, out);
  }
  requests::Tally last = sum_since(traffic, reader.now_ns() / kSecond - 60);
  if (out->summary == "No problem" && last.errors() + last.missing_pages > last.successes())
    out->summary = "Its state is sound, but most requests of the last minute got an error";
  if (Traffic odd = odd_traffic_of(reader, object);
      out->summary == "No problem" && odd.oddity != Traffic::Oddity::kNone)
    out->summary = fmt::format(
        "Its state is sound, but {}{}", oddity_text(reader, odd),
        odd.oddity == Traffic::Oddity::kSilence ? ": they hang, or no longer come" : "");
  // Within one bucket, only the mean shows a rise.
  constexpr double kNoticeableMs = 250;
  constexpr uint64_t kMinRequests = 10;
  requests::Tally earlier = sum_since(traffic, 0, reader.now_ns() / kSecond - 120);
  if (out->summary == "No problem" && std::min(last.total(), earlier.total()) >= kMinRequests &&
      last.mean_ms() > std::max(2 * earlier.mean_ms(), kNoticeableMs))
    out->summary = fmt::format("Its state is sound, but the mean latency has risen from {} to {}",
                               requests::latency_text(earlier.mean_ms()),
                               requests::latency_text(last.mean_ms()));
  if (auto limits = object.annotation(requests::kLimitsAnnotation);
      limits && limits->find("off") != limits->npos)
    out->unchecked.push_back(
        fmt::format("what the annotation {} turns off", requests::kLimitsAnnotation));
}

bool note_load(const Traffic& traffic, int64_t start, Explanation* out) {
  constexpr int64_t kSpan = 30;
  constexpr double kFactor = 3, kMinRate = 0.5;
  if (traffic.figures.empty()) return false;
  // The load comes some time before the failures that it causes.
  int64_t calm = start - kSpan, first = traffic.figures.front().start;
  if (calm - first < kSpan / 3) return false;
  auto rate = [&](int64_t from, int64_t to) {
    return share_of(sum_since(traffic, from, to).total(), static_cast<uint64_t>(to - from));
  };
  double before = rate(std::max(first, calm - kLookBackSeconds), calm),
         peak = std::max(rate(calm, start), rate(start, start + kSpan));
  if (peak < kFactor * before || peak < kMinRate) return false;
  out->measured.push_back(
      fmt::format("The load rose from {:.1f} to {:.1f} requests a second.", before, peak));
  return true;
}

bool note_throttling(Reader& reader, const Object& pod, int64_t start, Explanation* out) {
  constexpr int64_t kNearPercent = 85;
  constexpr double kMinThrottled = 0.25;
  if (reader.options().gauges == nullptr || !pod) return false;
  double throttled = 0;
  for (const kept::Pressure& minute :
       reader.options().gauges->pressure(pod, start * kSecond, reader.now_ns())) {
    for (const auto& [container, share] : minute.throttled) throttled = std::max(throttled, share);
  }
  const std::string held =
      name_in(pod.key(), out->subject.ns) + " is held back by its limit of CPU";
  if (throttled >= kMinThrottled) {
    out->measured.push_back(
        fmt::format("{}: it was throttled in {} of its periods.", held, percent_text(throttled)));
    return true;
  }
  // Nodes of 0.3.0 keep only the usage.
  boost::json::object whole = json_of(pod);
  for (const auto& container : array_in(object_in(whole, "spec"), "containers")) {
    auto limit =
        Quantity::parse(text_in(object_in(object_in(container, "resources"), "limits"), "cpu"));
    if (!limit || limit->milli() <= 0) continue;
    int64_t used = reader.options().gauges->cpu(pod, reader.now_ns())[string_in(container, "name")];
    if (100 * used / kNearPercent < limit->milli()) continue;
    out->measured.push_back(fmt::format("{}: it used {}m of {}m.", held, used, limit->milli()));
    return true;
  }
  return false;
}

bool has_full_volume(Reader& reader, const Object& pod, int64_t start) {
  constexpr uint64_t kLittleBytes = 16 << 20;
  if (reader.options().gauges == nullptr) return false;
  const auto minutes = reader.options().gauges->pressure(pod, start * kSecond, reader.now_ns());
  return !minutes.empty() && std::ranges::any_of(minutes.back().volumes, [&](const auto& entry) {
    return entry.second.free_bytes < std::min(kLittleBytes, entry.second.total_bytes / 100);
  });
}

}  // namespace kubus::explanation
