#include "cli/apply/dependent_steps.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "schemas/lib/base/json_fields.h"

namespace kubus::cli {
namespace {

// The qualified resource, the namespace and the name.
using NeededName = std::tuple<std::string, std::string, std::string>;

// The store runs a request without a pause, and all other writers wait for it.
constexpr size_t kMaxStepsOfDryRun = 64;

NeededName needed_name(const ObjectKey& key) {
  // All of them count for each object of their namespace.
  std::string_view resource = key.kind->builtin_resource();
  bool limits = resource == "limitranges" || resource == "resourcequotas";
  return {limits ? "limits" : key.kind->qualified_resource(), key.ns, limits ? "" : key.name};
}

// Returns the objects without which the store refuses the manifest.
std::vector<NeededName> required_by(const Manifest& manifest) {
  const ObjectKey& key = manifest.key;
  std::vector<NeededName> out;
  if (!key.ns.empty()) out.emplace_back("namespaces", "", key.ns);
  if (key.kind->custom) {
    out.emplace_back("customresourcedefinitions.apiextensions.k8s.io", "",
                     key.kind->qualified_resource());
  }
  if (key.kind->builtin_resource() != "pods") return out;
  const boost::json::object& spec = object_in(manifest.value, "spec");
  out.emplace_back("serviceaccounts", key.ns, text_in(spec, "serviceAccountName"));
  out.emplace_back("priorityclasses.scheduling.k8s.io", "", text_in(spec, "priorityClassName"));
  out.emplace_back("runtimeclasses.node.k8s.io", "", text_in(spec, "runtimeClassName"));
  return out;
}

// Also returns the objects that can change the store's verdict.
std::vector<NeededName> consulted_for(const Manifest& manifest) {
  std::vector<NeededName> out = required_by(manifest);
  out.emplace_back("limits", manifest.key.ns, "");
  const boost::json::object& role = object_in(manifest.value, "roleRef");
  if (text_in(role, "kind") == "Role") {
    out.emplace_back("roles.rbac.authorization.k8s.io", manifest.key.ns, text_in(role, "name"));
  } else if (!role.empty()) {
    out.emplace_back("clusterroles.rbac.authorization.k8s.io", "", text_in(role, "name"));
  }
  return out;
}

// Sends as many steps at once as it can. A refusal hides the outcomes of the other steps of its
// request, so the steps before it are sent again.
class DryRunOfSteps {
 public:
  DryRunOfSteps(inquiry::Source& source, const std::vector<ApplyStep>& steps, bool with_objects,
                const OperationOfStep& operation)
      : source_(source), steps_(steps), operation_(operation), with_objects_(with_objects) {}

  std::vector<Result<StepOutcome>> run() && {
    while (out_.size() < steps_.size()) {
      if (auto known = refusals_.extract(out_.size())) {
        out_.emplace_back(std::move(known.mapped()));
        continue;
      }
      size_t end = refusals_.empty() ? steps_.size() : refusals_.begin()->first;
      send(std::min(window_, end - out_.size()));
    }
    return std::move(out_);
  }

 private:
  // Returns the accepted steps that the next `count` steps need, in their order.
  std::set<size_t> prerequisites(size_t count) const {
    std::set<size_t> out;
    std::vector<size_t> open;
    for (size_t i = 0; i < count; ++i) open.push_back(out_.size() + i);
    while (!open.empty()) {
      const Manifest& manifest = steps_[open.back()].manifest;
      open.pop_back();
      for (const NeededName& name : consulted_for(manifest)) {
        for (auto [at, end] = changed_.equal_range(name); at != end; ++at) {
          if (out.insert(at->second).second) open.push_back(at->second);
        }
      }
    }
    return out;
  }

  void send(size_t count) {
    size_t first = out_.size();
    wire::RequestT request;
    request.dry_run = true;
    auto add = [&](size_t index, bool with_object) {
      request.operations.push_back(operation_(steps_[index]));
      request.operations.back()->return_object = with_object;
    };
    for (size_t index : prerequisites(count)) add(index, false);
    size_t repeated = request.operations.size();
    for (size_t i = 0; i < count; ++i) add(first + i, with_objects_);
    std::optional<size_t> refused;
    auto answer = inquiry::send_in_order(source_, std::move(request), &refused);
    if (answer) return accept(*answer, repeated, count);
    if (refused && *refused >= repeated) {
      refusals_.emplace(first + *refused - repeated, answer.error());
      window_ = std::max<size_t>(1, *refused - repeated);
    } else if (count > 1) {
      // Only a limit is worth a search. After other errors, each step gets its own.
      window_ = answer.error().code == Code::kTooLarge ? count / 2 : 1;
    } else {
      refusals_.emplace(first, answer.error());
    }
  }

  void accept(const kit::Answer& answer, size_t repeated, size_t count) {
    for (size_t i = 0; i < count; ++i) {
      const ApplyStep& step = steps_[out_.size()];
      StepOutcome outcome = outcome_of(step, answer, answer.outcome(repeated + i));
      // The objects didn't fit into the answer.
      if (with_objects_ && !step.prunes && !outcome.object && i > 0) {
        window_ = i;
        return;
      }
      if (!step.prunes && std::string_view(outcome.verdict) != "unchanged")
        changed_.emplace(needed_name(step.manifest.key), out_.size());
      out_.emplace_back(std::move(outcome));
    }
    window_ = std::min(kMaxStepsOfDryRun, 2 * window_);
  }

  inquiry::Source& source_;
  const std::vector<ApplyStep>& steps_;
  const OperationOfStep& operation_;
  bool with_objects_;
  size_t window_ = kMaxStepsOfDryRun;  // how many steps the next request may have
  std::vector<Result<StepOutcome>> out_;
  std::map<size_t, Error> refusals_;           // of steps that `out_` hasn't reached
  std::multimap<NeededName, size_t> changed_;  // accepted steps that would write
};

}  // namespace

std::vector<Manifest> in_order_of_need(std::vector<Manifest> manifests,
                                       const std::function<bool(const ObjectKey&)>& exists) {
  std::map<NeededName, size_t> unplaced;
  for (size_t i = 0; i < manifests.size(); ++i) unplaced.emplace(needed_name(manifests[i].key), i);
  std::vector<Manifest> out;
  std::vector<bool> placed(manifests.size());
  // A ServiceAccount needs its namespace, which needs nothing: the depth is at most three.
  std::function<void(size_t)> place = [&](size_t index) {
    placed[index] = true;
    unplaced.erase(needed_name(manifests[index].key));
    for (const NeededName& name : required_by(manifests[index])) {
      auto later = unplaced.extract(name);
      if (later && !exists(manifests[later.mapped()].key)) place(later.mapped());
    }
    out.push_back(std::move(manifests[index]));
  };
  for (size_t i = 0; i < manifests.size(); ++i) {
    if (!placed[i]) place(i);
  }
  return out;
}

std::vector<Manifest> in_order_of_need(std::vector<Manifest> manifests, Session& session) {
  return in_order_of_need(std::move(manifests), [&](const ObjectKey& key) {
    auto object = session.get(key);
    return object || object.error().code != Code::kNotFound;
  });
}

std::vector<Result<StepOutcome>> dry_run_steps(inquiry::Source& source,
                                               const std::vector<ApplyStep>& steps,
                                               bool with_objects,
                                               const OperationOfStep& operation) {
  return DryRunOfSteps(source, steps, with_objects, operation).run();
}

}  // namespace kubus::cli
