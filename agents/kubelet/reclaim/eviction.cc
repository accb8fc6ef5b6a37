#include "agents/kubelet/reclaim/eviction.h"

#include <algorithm>
#include <tuple>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/model.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::kubelet {
namespace {

constexpr std::string_view kMemoryTaint = "node.kubernetes.io/memory-pressure";

struct ContainerUse {
  std::string name;
  int64_t used = 0, requested = 0;
};

struct Candidate {
  Object pod;
  int32_t priority = 0;
  int64_t used = 0, requested = 0;
  std::vector<ContainerUse> containers;
  int64_t yielded = 0;  // the use of its namespace, if that goes before a neighbour

  // Higher values are evicted first.
  auto rank() const {
    return std::tuple(!is_critical(pod), used > requested, -int64_t{priority}, used - requested);
  }
};

bool is_disk(Signal s) {
  return s == Signal::kNodeDisk || s == Signal::kImageDisk;
}

std::string amount_text(Signal signal, int64_t amount) {
  if (signal != Signal::kMemory && !is_disk(signal)) return std::to_string(amount);
  auto kib = Quantity::parse(std::to_string(amount / 1024) + "Ki");
  return kib ? kib->str() : std::to_string(amount);
}

// Inodes and process IDs can't be requested.
int64_t request_of(const core::v1::ResourceRequirements* resources, Signal signal) {
  const auto* requests = resources ? resources->requests() : nullptr;
  for (size_t i = 0; requests && i < requests->size(); ++i) {
    const auto* entry = requests->Get(i);
    if (text_of(entry->key()) != resource_of(signal)) continue;
    auto amount = Quantity::parse(text_of(entry->value()));
    return amount ? amount->units() : 0;
  }
  return 0;
}

// Containers' own files are on the disk of the images.
int64_t use_of(const Usage& container, Signal signal, const PodsUse& use) {
  bool layer = use.one_disk || signal == Signal::kImageDisk || signal == Signal::kImageInodes;
  if (signal == Signal::kMemory) return static_cast<int64_t>(container.memory_bytes);
  if (signal == Signal::kPids) {
    auto tasks = use.tasks.find(container.container_id);
    return tasks == use.tasks.end() ? 0 : tasks->second;
  }
  if (!layer) return 0;
  return static_cast<int64_t>(is_disk(signal) ? container.disk_bytes : container.inodes);
}

int64_t files_of(const std::string& uid, Signal signal, const PodsUse& use) {
  auto files = use.files.find(uid);
  bool elsewhere =
      !use.one_disk && (signal == Signal::kImageDisk || signal == Signal::kImageInodes);
  if (files == use.files.end() || elsewhere) return 0;
  return is_disk(signal) ? files->second.bytes : files->second.inodes;
}

bool is_of(const Usage& usage, const std::string& uid, std::string_view container) {
  auto label = [&](const char* name) {
    auto found = usage.labels.find(name);
    return found == usage.labels.end() ? std::string_view() : std::string_view(found->second);
  };
  return label(kPodUid) == uid && label(kContainerName) == container;
}

Candidate candidate_of(const Object& pod, const PodsUse& use, Signal signal) {
  std::string uid(pod.uid());
  Candidate out{pod, pods::priority_of(pod), files_of(uid, signal, use)};
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  for (const auto* list : {spec->init_containers(), spec->containers()}) {
    if (!list) continue;
    for (const auto* c : *list) {
      ContainerUse each{string_of(c->name()), 0, request_of(c->resources(), signal)};
      bool runs = false;
      for (const Usage& u : use.containers) {
        if (!is_of(u, uid, each.name)) continue;
        runs = true;
        each.used += use_of(u, signal, use);
      }
      if (!runs && list == spec->init_containers()) continue;
      out.used += each.used;
      out.requested += each.requested;
      out.containers.push_back(std::move(each));
    }
  }
  out.requested = std::max(out.requested, request_of(spec->resources(), signal));
  return out;
}

std::string message_of(const Candidate& c, const Threshold& crossed, const Gauge& gauge) {
  Signal signal = crossed.signal;
  std::string resource = resource_of(signal);
  std::string out = "The node was low on resource: " + resource +
                    ". Threshold quantity: " + amount_text(signal, crossed.of(gauge.total)) +
                    ", available: " + amount_text(signal, gauge.available) + ". ";
  if (c.yielded > 0)
    out += "Its namespace is confined, and was using " + amount_text(signal, c.yielded) + ". ";
  for (const ContainerUse& use : c.containers) {
    if (use.used > use.requested)
      out += "Container " + use.name + " was using " + amount_text(signal, use.used) +
             ", request is " + amount_text(signal, use.requested) + ", has larger consumption of " +
             resource + ". ";
  }
  return out;
}

bool tolerates_memory_pressure(const core::v1::PodSpec& spec) {
  if (!spec.tolerations()) return false;
  return std::any_of(spec.tolerations()->begin(), spec.tolerations()->end(), [](const auto* t) {
    std::string_view key = text_of(t->key()), effect = text_of(t->effect());
    bool exists = text_of(t->operator_()) == "Exists";
    return (effect.empty() || effect == "NoSchedule") &&
           (key.empty() ? exists : key == kMemoryTaint && (exists || text_of(t->value()).empty()));
  });
}

// Moves the Pods of the confined namespace that uses most, the largest first, before those of all
// namespaces that use less.
void put_confined_first(const PodsUse& use, std::vector<Candidate>* ranked) {
  std::map<std::string_view, int64_t> sums;
  for (const Candidate& c : *ranked) sums[c.pod.ns()] += c.used;
  std::string largest;
  int64_t most = 0;
  for (const auto& [ns, sum] : sums) {
    if (sum <= most || !use.confined.contains(ns)) continue;
    largest = ns;
    most = sum;
  }
  auto smaller =
      std::ranges::find_if(*ranked, [&](const Candidate& c) { return sums[c.pod.ns()] < most; });
  if (smaller == ranked->end()) return;
  for (Candidate& c : *ranked) c.yielded = c.pod.ns() == largest ? most : 0;
  std::ranges::stable_sort(smaller, ranked->end(), std::greater(),
                           [](const Candidate& c) { return c.yielded > 0 ? c.used : 0; });
}

// Returns the first of the fewest Pods that free `wanted` together; null if all don't. It takes
// Pods in their order until they free enough, and then spares those that the others make up for,
// the most important first.
const Candidate* first_needed(const std::vector<Candidate>& ranked, int64_t wanted) {
  size_t taken = 0;
  int64_t freed = 0;
  while (taken < ranked.size() && freed < wanted) freed += ranked[taken++].used;
  if (freed < wanted) return nullptr;
  const Candidate* out = nullptr;
  while (taken > 0) {
    const Candidate& c = ranked[--taken];
    if (freed - c.used >= wanted) {
      freed -= c.used;
    } else {
      out = &c;
    }
  }
  return out;
}

// A claim or a file of the machine may have filled the disk, and no eviction deletes those.
const Candidate* choose_for_disk(std::vector<Candidate>& ranked, const Threshold& crossed,
                                 const Gauge& gauge, const PodsUse& use, const PodsUse* earlier) {
  // Without a margin, any Pod would end a shortage that has just begun, for a moment.
  const int64_t level = crossed.of(gauge.total), margin = level / 10;
  const int64_t wanted = level - gauge.available + margin;
  // Many Pods with a few logs each would make up that margin, too.
  std::erase_if(ranked, [&](const Candidate& c) { return std::max(c.used, c.yielded) < margin; });
  // `wanted` is less than the margin while only the minimum reclaim is missing.
  const Candidate* needed = first_needed(ranked, std::max(wanted, margin));
  if (needed && !use.confined_claims_fill_disk) return needed;
  if (!earlier) return nullptr;
  // A Pod that has since taken more than is left can't end the shortage, but would take the rest.
  for (const Candidate& c : ranked) {
    int64_t growth = c.used - candidate_of(c.pod, *earlier, crossed.signal).used;
    if (growth > std::max(margin, gauge.available)) return &c;
  }
  return nullptr;
}

}  // namespace

std::optional<ChosenPod> choose_eviction(const std::vector<Object>& pods, const PodsUse& use,
                                         const Threshold& crossed, const Gauge& gauge,
                                         const PodsUse* earlier) {
  std::vector<Candidate> ranked;
  for (const Object& pod : pods) {
    Candidate c = candidate_of(pod, use, crossed.signal);
    if (c.used > 0) ranked.push_back(std::move(c));
  }
  if (ranked.empty()) return std::nullopt;
  std::ranges::stable_sort(ranked, std::greater(), &Candidate::rank);
  put_confined_first(use, &ranked);
  const Candidate* chosen = &ranked.front();
  if (crossed.signal != Signal::kMemory && crossed.signal != Signal::kPids)
    chosen = choose_for_disk(ranked, crossed, gauge, use, earlier);
  if (!chosen) return std::nullopt;
  return ChosenPod{chosen->pod, message_of(*chosen, crossed, gauge)};
}

std::string refusal_under(const Pressure& pressure, const Object& pod) {
  if (!pressure.any() || is_critical(pod)) return "";
  const auto* root = pod.as<core::v1::Pod>();
  bool only_memory = pressure.disk.empty() && pressure.pids.empty();
  bool best_effort = root->status() && text_of(root->status()->qos_class()) == "BestEffort";
  if (only_memory && (!best_effort || tolerates_memory_pressure(*root->spec()))) return "";
  std::string conditions;
  auto add = [&](const std::string& reason, const char* type) {
    if (!reason.empty()) conditions += (conditions.empty() ? "" : " ") + std::string(type);
  };
  add(pressure.memory, "MemoryPressure");
  add(pressure.disk, "DiskPressure");
  add(pressure.pids, "PIDPressure");
  return "The node had condition: [" + conditions + "]. ";
}

}  // namespace kubus::kubelet
