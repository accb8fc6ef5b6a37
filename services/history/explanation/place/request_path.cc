#include "services/history/explanation/place/request_path.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/place/named_peers.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/explanation/record/scene.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

class PathFinder {
 public:
  PathFinder(Reader& reader, const Traffic& traffic)
      : reader_(reader), traffic_(traffic), rise_(*traffic.rise) {}

  RequestPath run(const Object& subject, const std::string& errors) {
    constexpr size_t kMaxDepth = 3;
    constexpr int64_t kGuessSeconds = 60;
    auto calm = inquiry::revision_of(
        reader_,
        {0, (rise_.earliest != 0 ? rise_.earliest : rise_.start - kGuessSeconds) * kSecond});
    if (calm) out_.calm = *calm;
    if (requests::is_route(subject.kind().builtin_resource())) out_.routes.insert(subject.key());
    read_rows();
    if (out_.rules.empty()) {
      for (const auto& one : references::references_of(subject.kind(), json_of(subject))) {
        if (one.target.kind->builtin_resource() == "services") add_service(one.target, 0);
      }
    }
    // Both lists grow meanwhile.
    for (size_t service = 0, tier = 0; service < out_.services.size(); ++service) {
      add_pods_of(out_.services[service].first, out_.services[service].second);
      for (; tier < out_.tiers.size(); ++tier) {
        const SeenPod* sample = out_.tiers[tier].sample();
        size_t depth = out_.tiers[tier].depth + 1;
        if (sample == nullptr || !out_.reaches_pods) continue;
        for (const ObjectKey& called : services_called_by(reader_, sample->pod, errors)) {
          if (depth <= kMaxDepth) add_service(called, depth);
          out_.complete &= has_service(called);
        }
      }
    }
    out_.complete &= out_.services.size() < kMaxServices &&
                     std::ranges::all_of(
                         out_.tiers, [](const Tier& tier) { return tier.pods.size() < kMaxPods; });
    return std::move(out_);
  }

 private:
  static constexpr uint32_t kMaxPods = 32, kMaxServices = 8;

  bool is_raised(const requests::Tally& tally) const {
    double before = rise_.share_in(rise_.before);
    return rise_.share_in(tally) > before + (rise_.share_in(rise_.after) - before) / 2;
  }

  void read_rows() {
    std::map<std::pair<requests::RouteName, requests::Place>, requests::Tally> sums;
    std::set<std::string> earlier_rules;
    for (const requests::Figures& one : traffic_.figures) {
      for (const auto& [place, tally] : one.rows) {
        if (one.start < rise_.start) earlier_rules.insert(place.rule);
        if (one.start >= rise_.start && one.start < rise_.end && rise_.covers(place))
          sums[{one.route, place}] += tally;
      }
    }
    requests::Tally at_pods, without_pod;
    for (const auto& [key, tally] : sums) {
      const auto& [route, place] = key;
      if (!is_raised(tally)) continue;
      (place.pod.empty() ? without_pod : at_pods) += tally;
      out_.routes.insert(route_key(route));
      out_.rules.insert(place.rule);
      size_t slash = place.service.find('/');
      std::string ns = slash == std::string::npos ? route.ns : place.service.substr(0, slash);
      if (!place.service.empty())
        add_service({&schema::builtin_kind("", "services"), ns, place.service.substr(slash + 1)},
                    0);
    }
    out_.same_rules = !out_.rules.empty() && std::ranges::includes(earlier_rules, out_.rules);
    out_.reaches_pods = rise_.bad_of(at_pods) >= rise_.bad_of(without_pod);
    out_.share = rise_.share_in(at_pods);
  }

  bool has_service(const ObjectKey& key) const {
    return std::ranges::count(out_.services, key, &std::pair<ObjectKey, size_t>::first) > 0;
  }
  void add_service(const ObjectKey& key, size_t depth) {
    if (!has_service(key) && out_.services.size() < kMaxServices)
      out_.services.emplace_back(key, depth);
  }

  // The Pods of now, of the time before the rise, and of its start.
  void add_pods_of(const ObjectKey& key, size_t depth) {
    auto began =
        inquiry::revision_of(reader_, {0, std::min(rise_.latest * kSecond, reader_.now_ns())});
    for (Revision at : {Revision(), out_.calm, began ? *began : Revision()}) {
      Object service = reader_.get(key, at);
      std::string labels = service ? diagnosis::selector_of(service) : "";
      if (labels.empty()) continue;
      for (const Object& pod :
           reader_.list(schema::builtin_kind("", "pods"), key.ns, labels, kMaxPods, at)) {
        if (pod.field("status.phase") != "Running") continue;
        SeenPod& seen = seen_of(pod, depth);
        seen.present |= !at && !pod.terminating();
        seen.was_there |= at && at == out_.calm;
      }
    }
  }

  SeenPod& seen_of(const Object& pod, size_t depth) {
    ObjectKey workload = whole_of(reader_, pod);
    auto tier = std::ranges::find(out_.tiers, workload, &Tier::workload);
    if (tier == out_.tiers.end()) tier = out_.tiers.insert(tier, {workload, depth, {}});
    int64_t ended = INT64_MAX;  // a StatefulSet gives its next Pod the same name
    for (SeenPod& known : tier->pods) {
      if (known.pod.uid() == pod.uid()) return known;
      if (known.pod.name() == pod.name()) ended = std::min(ended, known.started);
    }
    SeenPod& out = tier->pods.emplace_back(SeenPod{pod, creation_of(reader_, pod)});
    boost::json::object whole = json_of(pod);
    out.started =
        codec::parse_time(text_in(object_in(whole, "metadata"), "creationTimestamp")).value_or(0);
    for (const auto& container : array_in(object_in(whole, "status"), "containerStatuses")) {
      auto time = codec::parse_time(
          text_in(object_in(object_in(container, "state"), "running"), "startedAt"));
      out.started = std::max(out.started, time.value_or(0));
    }
    for (const auto& condition : array_in(object_in(whole, "status"), "conditions")) {
      if (text_in(condition, "type") == "Ready" && text_in(condition, "status") == "True")
        out.ready =
            codec::parse_time(text_in(condition, "lastTransitionTime")).value_or(out.started);
    }
    if (depth == 0) count_requests(ended, &out);
    return out;
  }

  void count_requests(int64_t ended, SeenPod* seen) const {
    constexpr uint64_t kMinBad = 2;
    requests::Tally beside;  // after the first step, in which it may have answered before the fault
    for (const requests::Figures& one : traffic_.figures) {
      for (const auto& [place, tally] : one.rows) {
        if (place.pod != seen->pod.name() || !out_.rules.contains(place.rule) ||
            one.start + one.seconds > ended || one.start >= rise_.end)
          continue;
        if (one.start >= rise_.start) seen->after += tally;
        if (one.start >= rise_.latest) beside += tally;
        if (one.start < rise_.start && one.start >= seen->started) seen->before += tally;
      }
    }
    seen->fails = is_raised(seen->after) && rise_.bad_of(seen->after) >= kMinBad;
    seen->answers = !seen->fails && rise_.share_in(beside) < out_.share / 4 &&
                    requests::rules_out(rise_.judged_of(beside), out_.share);
  }

  Reader& reader_;
  const Traffic& traffic_;
  const requests::Rise& rise_;
  RequestPath out_;
};

std::string failing_pods_text(const Tier& tier, const std::string& ns) {
  std::vector<const SeenPod*> bad, good;
  for (const SeenPod& one : tier.pods) {
    if (one.fails) bad.push_back(&one);
    if (one.answers) good.push_back(&one);
  }
  if (bad.empty()) return "";
  auto pods = [](size_t count, const char* kind) {
    return count == 1 ? fmt::format("the {}Pod", kind) : fmt::format("the {} {}Pods", count, kind);
  };
  auto node_of = [](const SeenPod* one) { return one->pod.field("spec.nodeName").value_or(""); };
  auto version_of = [](const SeenPod* one) {
    return one->pod.label("pod-template-hash")
        .value_or(one->pod.label("controller-revision-hash").value_or(""));
  };
  auto separates = [&](auto feature) {
    return std::ranges::count(bad, feature(bad[0]), feature) == std::ssize(bad) &&
           std::ranges::count(good, feature(bad[0]), feature) == 0;
  };
  std::string workload = name_in(tier.workload, ns);
  if (good.empty())
    return fmt::format(
        "{} of {}", pods(bad.size(), std::ranges::none_of(bad, &SeenPod::was_there) ? "new " : ""),
        workload);
  const char* answer = !std::ranges::all_of(good, &SeenPod::present) ? "answered"
                       : good.size() == 1                            ? "answers"
                                                                     : "answer";
  if (separates(version_of) && bad[0]->created > good[0]->created)
    return fmt::format("only {} of {}; {} {} well", pods(bad.size(), "new "), workload,
                       pods(good.size(), "old "), answer);
  std::string which = bad.size() == 1 ? name_in(bad[0]->pod.key(), ns)
                                      : fmt::format("{} Pods of {}", bad.size(), workload);
  return fmt::format("only {}{}; {} {} well", which,
                     separates(node_of) ? " on node/" + node_of(bad[0]) : "",
                     pods(good.size(), "other "), answer);
}

}  // namespace

const SeenPod* Tier::sample() const {
  auto best = std::ranges::max_element(
      pods, {}, [](const SeenPod& one) { return std::pair(one.present, one.fails); });
  return best != pods.end() && best->present ? &*best : nullptr;
}

RequestPath path_of(Reader& reader, const Object& subject, const Traffic& traffic,
                    const std::string& errors) {
  return PathFinder(reader, traffic).run(subject, errors);
}

std::string where_text(const RequestPath& path, const std::string& ns) {
  if (path.rules.empty()) return "";
  std::string rules =
      path.rules.size() == 1 ? *path.rules.begin() : fmt::format("{} rules", path.rules.size());
  if (!path.reaches_pods) return rules + ": they reach no Pod";
  std::vector<std::string> parts;
  for (const Tier& tier : path.tiers) parts.push_back(failing_pods_text(tier, ns));
  std::erase(parts, "");
  return parts.empty() ? rules : fmt::format("{}: {}", rules, fmt::join(parts, "; "));
}

}  // namespace kubus::explanation
