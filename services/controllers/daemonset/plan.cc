#include "services/controllers/daemonset/plan.h"

#include <algorithm>
#include <string_view>

#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/daemonset/placement.h"
#include "services/controllers/owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::daemonset {
namespace {

namespace json = boost::json;

constexpr size_t kMaxCreated = 512;  // in one pass; the next one continues

// Nodes, and Pods on nodes where a Pod belongs.
struct NodeCounts {
  int64_t wanted = 0, scheduled = 0, misscheduled = 0, ready = 0, available = 0, updated = 0;
};

// The oldest working Pods of a node.
struct Pair {
  const Object* old = nullptr;
  const Object* updated = nullptr;
  std::string_view node;
};

class Planner {
 public:
  Planner(const Observed& o, int64_t now)
      : o_(o),
        now_(now),
        spec_(object_in(o.value, "spec")),
        strategy_(object_in(spec_, "updateStrategy")),
        rolling_(object_in(strategy_, "rollingUpdate")),
        min_ready_(int_in(spec_, "minReadySeconds").value_or(0)) {}

  Plan run() {
    int64_t collisions = int_in(object_in(o_.value, "status"), "collisionCount").value_or(0);
    if (!o_.set.terminating()) plan_.revisions = o_.history.update(o_.revision_taken, &collisions);
    if (!o_.history.present()) {
      // The next pass uses the new revision.
      plan_.status_patch = revisions::collisions_patch(o_.value, collisions);
      plan_.urgent = true;
      return std::move(plan_);
    }
    hash_ = o_.history.present()->hash();
    sort_pods();
    std::vector<std::pair<const Object*, Fit>> nodes;
    for (const auto& [key, node] : o_.nodes) nodes.emplace_back(&node, fit_of(o_.set, node));
    counts_.wanted = std::count_if(nodes.begin(), nodes.end(),
                                   [](const auto& n) { return n.second == Fit::kRun; });
    max_surge_ = share_in(rolling_, "maxSurge", counts_.wanted, true, "0");
    for (const auto& [node, fit] : nodes) visit(*node, fit);
    remove_unbound();
    update();
    if (o_.set.terminating()) {
      plan_.create.clear();
      plan_.remove.clear();
    } else {
      plan_.revisions.remove = o_.history.expired(o_.pods, nullptr);
    }
    // A Pod that is being adopted is deleted in the next pass.
    std::erase_if(plan_.remove, [](const Object& p) { return !controller_of(p); });
    if (plan_.create.size() > kMaxCreated) plan_.create.resize(kMaxCreated);
    report(collisions);
    return std::move(plan_);
  }

 private:
  using PodList = std::vector<const Object*>;

  // ---- state ----

  void sort_pods() {
    for (const Object& p : o_.pods) pods_[target_of(p)].push_back(&p);
    for (auto& [node, pods] : pods_) {
      std::sort(pods.begin(), pods.end(), [](const Object* a, const Object* b) {
        return std::make_pair(created(*a), a->name()) < std::make_pair(created(*b), b->name());
      });
    }
  }

  static int64_t created(const Object& pod) { return pod.meta().creation_timestamp().value_or(0); }
  bool is_updated(const Object& pod) const { return pod.label(revisions::kPodLabel) == hash_; }
  bool is_available(const Object& pod) const { return available(pod, min_ready_, now_); }

  // ---- decisions ----

  void visit(const Object& node, Fit fit) {
    auto at = pods_.find(node.name());
    PodList pods = at == pods_.end() ? PodList() : std::move(at->second);
    if (at != pods_.end()) pods_.erase(at);
    count(fit, pods);
    // With a surge, a Pod may start while another one terminates.
    bool vacant = std::all_of(pods.begin(), pods.end(),
                              [&](const Object* p) { return max_surge_ > 0 && p->terminating(); });
    if (fit == Fit::kRun && vacant) plan_.create.emplace_back(node.name());
    if (fit == Fit::kNone) return remove_all(pods);
    Pair pair = working(pods);
    pair.node = node.name();
    if (fit == Fit::kRun) pairs_.push_back(pair);
  }

  void remove_all(const PodList& pods) {
    for (const Object* p : pods) {
      if (!p->terminating()) plan_.remove.push_back(*p);
    }
  }

  // Returns the Pods that stay: one, or with a surge one of each version. Deletes finished ones and
  // the excess.
  Pair working(const PodList& pods) {
    Pair out;
    for (const Object* p : pods) {
      if (p->terminating()) continue;
      if (!active(*p)) {
        replace(*p);
        continue;
      }
      if (auto since = ready_since(*p); since && !is_available(*p))
        retry_in(std::max<int64_t>(1, *since + min_ready_ - now_));
      const Object*& place = is_updated(*p) ? out.updated : out.old;
      bool excess = place || (max_surge_ == 0 && (out.old || out.updated));
      excess ? plan_.remove.push_back(*p) : void(place = p);
    }
    return out;
  }

  void replace(const Object& pod) {
    int64_t wait = o_.replace_in(pod);
    wait > 0 ? retry_in(wait) : plan_.remove.push_back(pod);
  }

  // Pods for nodes that were deleted before the scheduler bound them.
  void remove_unbound() {
    for (const auto& [node, pods] : pods_) {
      for (const Object* p : pods) {
        bool bound = !p->field("spec.nodeName").value_or("").empty();
        if (!node.empty() && !bound && !p->terminating()) plan_.remove.push_back(*p);
      }
    }
  }

  // ---- rolling update ----

  void update() {
    if (text_in(strategy_, "type") == "OnDelete") return;
    int64_t unavailable = share_in(rolling_, "maxUnavailable", counts_.wanted, true, "1");
    max_surge_ > 0 ? add_updated() : remove_outdated(std::max<int64_t>(1, unavailable));
  }

  // Deletes outdated Pods: all that aren't available, and others within the limit.
  void remove_outdated(int64_t max_unavailable) {
    int64_t room = max_unavailable;
    for (const Pair& p : pairs_) {
      const Object* pod = p.old ? p.old : p.updated;
      room -= !pod || !is_available(*pod);
    }
    for (const Pair& p : pairs_) {
      if (!p.old) continue;
      bool free = !is_available(*p.old);
      if (free || room-- > 0) plan_.remove.push_back(*p.old);
    }
  }

  // Creates updated Pods beside the outdated ones, and deletes these when the updated ones are
  // available.
  void add_updated() {
    int64_t room = max_surge_;
    for (const Pair& p : pairs_) room -= p.old && p.updated && !is_available(*p.updated);
    for (const Pair& p : pairs_) {
      if (!p.old) continue;
      if (p.updated) {
        if (is_available(*p.updated) || !ready(*p.old)) plan_.remove.push_back(*p.old);
        continue;
      }
      bool free = !is_available(*p.old);
      if (free || room-- > 0) plan_.create.emplace_back(p.node);
    }
  }

  // ---- results ----

  void count(Fit fit, const PodList& pods) {
    if (fit != Fit::kRun) {
      counts_.misscheduled += !pods.empty();
      return;
    }
    if (pods.empty()) return;
    const Object& oldest = *pods.front();
    ++counts_.scheduled;
    counts_.ready += ready(oldest);
    counts_.available += is_available(oldest);
    counts_.updated += is_updated(oldest);
  }

  void retry_in(int64_t seconds) {
    plan_.retry_in = std::min(plan_.retry_in.value_or(seconds), seconds);
  }

  void report(int64_t collisions) {
    json::object status = {{"currentNumberScheduled", counts_.scheduled},
                           {"numberMisscheduled", counts_.misscheduled},
                           {"desiredNumberScheduled", counts_.wanted},
                           {"numberReady", counts_.ready},
                           {"updatedNumberScheduled", counts_.updated},
                           {"numberAvailable", counts_.available},
                           {"numberUnavailable", counts_.wanted - counts_.available},
                           {"observedGeneration", o_.set.generation()}};
    if (collisions > 0) status["collisionCount"] = collisions;
    auto changed = changed_members(object_in(o_.value, "status"), status);
    if (changed.empty()) return;
    plan_.urgent = std::any_of(changed.begin(), changed.end(), [](const std::string& member) {
      return member != "currentNumberScheduled" && member != "numberMisscheduled";
    });
    plan_.status_patch = json::serialize(json::object{{"status", std::move(status)}});
  }

  const Observed& o_;
  int64_t now_;
  const json::object &spec_, &strategy_, &rolling_;
  int64_t min_ready_, max_surge_ = 0;
  std::string hash_;                          // of the present version
  std::map<std::string_view, PodList> pods_;  // by node, oldest first
  std::vector<Pair> pairs_;                   // of the nodes where a Pod belongs
  NodeCounts counts_;
  Plan plan_;
};

}  // namespace

Plan plan(const Observed& observed, int64_t now) {
  return Planner(observed, now).run();
}

}  // namespace kubus::controllers::daemonset
