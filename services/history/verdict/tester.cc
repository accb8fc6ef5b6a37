#include "services/history/verdict/tester.h"

#include <algorithm>

#include "services/common/kinds/requests/names.h"
#include "services/history/verdict/samples.h"

namespace kubus::verdict {
namespace {

using test_requests::Baseline;
using test_requests::Reply;
using test_requests::Target;

std::string rule_of(const Target& target) {
  if (target.is_service()) return "port " + std::to_string(target.port);
  return target.host + target.path;
}

// A host keeps its baseline if another route takes it over.
bool is_same_target(const Target& a, const Target& b) {
  if (a.is_service() || b.is_service()) return a == b;
  return std::tie(a.host, a.path, a.text) == std::tie(b.host, b.path, b.text);
}

}  // namespace

requests::Tally tally_of(const Reply& reply, bool expects_page) {
  requests::Tally out;
  // A new login, allow-list or rate limit is meant to refuse strangers.
  const bool is_protection =
      reply.status == 401 || reply.status == 429 || (reply.status == 403 && reply.pod.empty());
  if (reply.kind == Reply::Kind::kUnknown || is_protection) return out;
  if (!reply.answered()) {
    out.count(reply.kind == Reply::Kind::kFailed ? 503 : reply.status, 0);
  } else if (expects_page && !reply.succeeded()) {
    out.count(404, 0);
    out.missing_pages = 1;
  } else {
    out.count(200, 0);
  }
  return out;
}

void Tester::inherit(const test_requests::Plan& earlier) {
  for (const Baseline& one : earlier.baselines) {
    if (std::ranges::count(plan_.baselines, one) == 0) plan_.baselines.push_back(one);
  }
}

Baseline Tester::baseline_of(const Target& target) const {
  auto rank = [](const Baseline& one) {
    return std::tie(one.succeeded, one.answered, one.sent, one.certified);
  };
  Baseline out;
  for (const Baseline& one : plan_.baselines) {
    if (is_same_target(one.target, target) && rank(one) > rank(out)) out = one;
  }
  return out;
}

// A path without a host is meant for the hosts that had it, if any had.
bool Tester::is_named(const Target& target) const {
  auto had_it = [&](const Baseline& one) {
    return one.succeeded > 0 && one.target.path == target.path && one.target.text == target.text;
  };
  const bool is_meant =
      baseline_of(target).succeeded > 0 || std::ranges::none_of(plan_.baselines, had_it);
  return std::ranges::any_of(plan_.paths, [&](const test_requests::Path& path) {
    return path.path == target.path && path.text == target.text &&
           (path.host.empty() ? is_meant : path.host == target.host);
  });
}

bool Tester::has_target(const Target& target) const {
  return std::ranges::any_of(results_,
                             [&](const auto& one) { return is_same_target(one.first, target); });
}

Status Tester::find_targets(inquiry::Source& source, const inquiry::Events& change,
                            const WatchList& watched) {
  auto entrances = find_entrances(source, ns_, change, watched);
  if (!entrances) return entrances.error();
  for (const ObjectKey& key : *entrances) {
    auto object = inquiry::read_object(source, key);
    if (!object &&
        (object.error().code == Code::kNotFound || object.error().code == Code::kForbidden))
      continue;
    if (!object) return object.error();
    limits_[{ns_, key.kind->resource, key.name}] =
        requests::limits_in(object->annotation(requests::kLimitsAnnotation).value_or(""));
    for (const Target& target : test_requests::targets_of(*object, plan_.paths)) {
      if (results_.size() < test_requests::kMaxBaselines) results_.try_emplace(target);
    }
  }
  for (const Baseline& one : plan_.baselines) {
    if (is_named(one.target) && !has_target(one.target) &&
        results_.size() < test_requests::kMaxOrderSize)
      results_.try_emplace(one.target);
  }
  return {};
}

size_t Tester::count_due(const Target& target, const Facts& facts) const {
  constexpr size_t kGetsAtOnce = 2;  // as for the baseline: more could overload a slow program
  if (!target.is_service())
    return std::min(kGetsAtOnce, test_requests::kMaxOrderSize / results_.size());
  // Databases log connections without a login, and some block their source. So a port that accepts
  // them gets one after the rollouts, and one at the end.
  const int64_t settled = settled_at(facts);
  const bool is_due = baseline_of(target).succeeded > 0 && facts.now > settled &&
                      results_.at(target).connected_at < std::max(settled, facts.over_at);
  return is_due ? 1 : 0;
}

void Tester::record(const Target& target, const Reply& reply, int64_t time) {
  const requests::Tally tally =
      tally_of(reply, is_named(target) || baseline_of(target).succeeded > 0);
  Results& results = results_.at(target);
  if (reply.certificate == Reply::Certificate::kWrong) {
    if (results.uncertified_since == 0) results.uncertified_since = time;
  } else if (reply.kind == Reply::Kind::kAnswered) {
    results.uncertified_since = 0;
  }
  if (tally.total() == 0) return;
  if (target.is_service()) {
    // Connections are too few for shares, so only the present series counts.
    if (reply.succeeded() || results.connected_at != 0) results.steps.clear();
    results.connected_at = reply.succeeded() ? time : 0;
  }
  if (results.steps.empty() || results.steps.back().start != time)
    results.steps.push_back({{ns_, target.resource, target.name}, "", time, 1, {}});
  results.steps.back().rows[{rule_of(target), "", reply.pod}] += tally;
}

void Tester::report_gaps(const ObjectKey& route, const Target& target, Facts* facts) const {
  const Results& results = results_.at(target);
  const Baseline baseline = baseline_of(target);
  const bool is_changed = facts->written.contains(route);
  if (results.uncertified_since != 0) {
    if (baseline.certified > 0) facts->lost_certificates[route] = results.uncertified_since;
    facts->has_uncertified_host |= is_changed && baseline.certified == 0;
  }
  if (baseline.sent > 0 || results.steps.empty()) return;
  // A page that the change has added can't have a baseline.
  const auto subject = facts->subjects.find(route);
  facts->lacks_test_baseline |=
      !is_changed ||
      (subject != facts->subjects.end() &&
       std::ranges::count(test_requests::targets_of(subject->second.before.object, plan_.paths),
                          target) > 0);
}

void Tester::report(Facts* facts) const {
  auto key_of = [&](const Target& target) {
    return RuleName{.route = {ns_, target.resource, target.name}}.key();
  };
  facts->limits.insert(limits_.begin(), limits_.end());
  facts->has_lost_page = std::ranges::any_of(plan_.baselines, [&](const Baseline& one) {
    return one.succeeded > 0 && !one.target.is_service() && !has_target(one.target) &&
           facts->written.contains(key_of(one.target));
  });
  facts->untested_route.reset();
  for (const test_requests::Path& path : plan_.paths) {
    auto has_path = [&](const auto& one) {
      return one.first.path == path.path && (path.host.empty() || path.host == one.first.host);
    };
    if (std::ranges::any_of(results_, has_path)) continue;
    facts->untested_route = {&schema::builtin_kind("", "namespaces"), "", ns_};
    if (!results_.empty()) facts->untested_route = key_of(results_.begin()->first);
  }
  facts->tests.clear();
  facts->lost_certificates.clear();
  facts->has_uncertified_host = facts->lacks_test_baseline = false;
  for (const auto& [target, results] : results_) {
    if (!target.is_service()) report_gaps(key_of(target), target, facts);
    if (results.steps.empty() && is_named(target)) facts->untested_route = key_of(target);
    facts->tests.insert(facts->tests.end(), results.steps.begin(), results.steps.end());
    const Baseline baseline = baseline_of(target);
    // A page that a user has named must work afterwards, even if it didn't before.
    if (baseline.sent == 0 || (is_named(target) && baseline.succeeded == 0)) continue;
    requests::Tally before;
    for (int i = 0; i < baseline.sent; ++i) {
      const Reply::Kind kind =
          i < baseline.answered ? Reply::Kind::kAnswered : Reply::Kind::kFailed;
      before += tally_of({kind, 200, i < baseline.succeeded}, baseline.succeeded > 0);
    }
    facts->tests.push_back({{ns_, target.resource, target.name},
                            "",
                            facts->changed_at - 1,
                            1,
                            {{{rule_of(target), "", "*"}, before}}});
  }
}

void Tester::send_round(const test_requests::Sender& send, bool with_ports, Facts* facts) {
  test_requests::Order order{ns_, {}, plan_.paths};
  for (const auto& [target, results] : results_) {
    if (with_ports || !target.is_service())
      order.targets.insert(order.targets.end(), count_due(target, *facts), target);
  }
  if (order.targets.empty()) return;
  const auto replies = send(order);
  facts->tests_unsent = !replies;
  for (size_t i = 0; replies && i < order.targets.size(); ++i)
    record(order.targets[i], replies->at(i), facts->now);
}

void Tester::test(const test_requests::Sender& send, Facts* facts) {
  // The Ingress needs a moment to apply the change, and events cause additional polls.
  const int64_t pause = std::abs(facts->now - std::max(sent_at_, facts->changed_at));
  if (pause < requests::kIntervalSeconds && sent_at_ >= facts->over_at) return;
  sent_at_ = facts->now;
  send_round(send, true, facts);
  if (!facts->tests_unsent) send_round(send, false, facts);
  report(facts);
}

}  // namespace kubus::verdict
