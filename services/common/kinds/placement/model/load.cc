#include "services/common/kinds/placement/model/load.h"

#include <algorithm>
#include <map>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/kinds/pods/total.h"

namespace kubus::scheduler {
namespace {

using core::v1::Container;
using core::v1::PodSpec;
using core::v1::PodStatus;
using Entries = flatbuffers::Vector<flatbuffers::Offset<meta::v1::QuantityEntry>>;

constexpr int64_t kGuessedCpu = 100;                   // thousandths
constexpr int64_t kGuessedMemory = 200 * 1024 * 1024;  // bytes

// The requests of one or several containers.
struct Sum {
  Amounts amounts{};
  int64_t scored_cpu = 0, scored_memory = 0;
  std::map<NameId, int64_t> extended;

  void add(const Sum& o) {
    for (size_t r = 0; r < kResources; ++r) amounts[r] += o.amounts[r];
    scored_cpu += o.scored_cpu;
    scored_memory += o.scored_memory;
    for (auto [name, amount] : o.extended) extended[name] += amount;
  }
  void raise_to(const Sum& o) {
    for (size_t r = 0; r < kResources; ++r) amounts[r] = std::max(amounts[r], o.amounts[r]);
    scored_cpu = std::max(scored_cpu, o.scored_cpu);
    scored_memory = std::max(scored_memory, o.scored_memory);
    for (auto [name, amount] : o.extended) {
      int64_t& mine = extended[name];
      mine = std::max(mine, amount);
    }
  }
};

class Adder {
 public:
  Adder(const PodSpec& spec, const PodStatus* status, Names& names)
      : spec_(spec), status_(status), names_(names) {}

  Load run() {
    Sum total = pod_total<Sum>(spec_, [&](const Container& c) { return requests_of(c); });
    replace_by_pods_own(&total);
    add_overhead(&total);
    return finish(std::move(total));
  }

 private:
  template <class F>
  static void each(const flatbuffers::Vector<flatbuffers::Offset<Container>>* list, F&& f) {
    if (!list) return;
    for (const Container* c : *list) f(*c);
  }

  static bool is_sidecar(const Container& c) { return text_of(c.restart_policy()) == "Always"; }

  Sum requests_of(const Container& c) {
    Sum sum;
    if (const auto* r = c.resources(); r && r->requests()) set(*r->requests(), &sum);
    if (const Entries* granted = granted_to(c)) {
      Sum now;
      set(*granted, &now);
      if (!never_resized()) now.raise_to(sum);
      sum = std::move(now);
    }
    sum.scored_cpu = sum.amounts[kCpu] ? sum.amounts[kCpu] : kGuessedCpu;
    sum.scored_memory = sum.amounts[kMemory] ? sum.amounts[kMemory] : kGuessedMemory;
    return sum;
  }

  // While a container is resized, its node may still grant the earlier amounts. Null: unknown.
  const Entries* granted_to(const Container& c) const {
    if (!status_) return nullptr;
    for (const auto* list : {status_->container_statuses(), status_->init_container_statuses()}) {
      if (!list) continue;
      for (const auto* s : *list) {
        if (text_of(s->name()) == text_of(c.name())) return s->allocated_resources();
      }
    }
    return nullptr;
  }

  // Whether the Pod's new resources are more than its node has.
  bool never_resized() const {
    if (!status_->conditions()) return false;
    return std::any_of(
        status_->conditions()->begin(), status_->conditions()->end(), [](const auto* c) {
          return text_of(c->type()) == "PodResizePending" && text_of(c->reason()) == "Infeasible";
        });
  }

  void set(const Entries& entries, Sum* sum) {
    for (const auto* e : entries) {
      Resource r = resource_named(text_of(e->key()));
      int64_t amount = amount_of(r, text_of(e->value()));
      if (r != kResources) {
        sum->amounts[r] = amount;
      } else if (amount != 0) {
        sum->extended[names_.intern(text_of(e->key()))] = amount;
      }
    }
  }

  void replace_by_pods_own(Sum* total) {
    const auto* own = spec_.resources() ? spec_.resources()->requests() : nullptr;
    if (!own) return;
    set(*own, total);
    if (status_ && status_->allocated_resources()) {
      const Sum wanted = *total;
      set(*status_->allocated_resources(), total);
      if (!never_resized()) total->raise_to(wanted);
    }
    for (const auto* e : *own) {
      if (text_of(e->key()) == "cpu") total->scored_cpu = total->amounts[kCpu];
      if (text_of(e->key()) == "memory") total->scored_memory = total->amounts[kMemory];
    }
  }

  void add_overhead(Sum* total) {
    if (!spec_.overhead()) return;
    Sum overhead;
    set(*spec_.overhead(), &overhead);
    overhead.scored_cpu = overhead.amounts[kCpu];
    overhead.scored_memory = overhead.amounts[kMemory];
    total->add(overhead);
  }

  Load finish(Sum total) {
    Load load;
    load.amounts = total.amounts;
    load.amounts[kPods] = 1;
    load.scored_cpu = total.scored_cpu;
    load.scored_memory = total.scored_memory;
    load.extended.assign(total.extended.begin(), total.extended.end());
    for (int64_t& amount : load.amounts) amount = std::min(amount, kMaxAmount);
    for (auto& [name, amount] : load.extended) amount = std::min(amount, kMaxAmount);
    load.scored_cpu = std::min(load.scored_cpu, kMaxAmount);
    load.scored_memory = std::min(load.scored_memory, kMaxAmount);
    each(spec_.containers(), [&](const Container& c) { add_ports(c, &load); });
    each(spec_.init_containers(), [&](const Container& c) {
      if (is_sidecar(c)) add_ports(c, &load);
    });
    std::sort(load.ports.begin(), load.ports.end());
    return load;
  }

  void add_ports(const Container& c, Load* load) {
    if (!c.ports()) return;
    bool hosts = spec_.host_network().value_or(false);
    for (const auto* p : *c.ports()) {
      int32_t port = p->host_port().value_or(0);
      if (port == 0 && hosts) port = p->container_port().value_or(0);
      if (port == 0) continue;
      std::string_view ip = text_of(p->host_ip()), protocol = text_of(p->protocol());
      bool any = ip.empty() || ip == "0.0.0.0" || ip == "::";
      load->ports.push_back({any ? kNoName : names_.intern(ip),
                             names_.intern(protocol.empty() ? "TCP" : protocol), port});
    }
  }

  const PodSpec& spec_;
  const PodStatus* status_;
  Names& names_;
};

}  // namespace

Resource resource_named(std::string_view name) {
  if (name == "cpu") return kCpu;
  if (name == "memory") return kMemory;
  if (name == "ephemeral-storage") return kStorage;
  if (name == "pods") return kPods;
  return kResources;
}

int64_t amount_of(Resource resource, std::string_view quantity) {
  auto parsed = Quantity::parse(quantity);
  if (!parsed) return 0;
  return std::clamp<int64_t>(resource == kCpu ? parsed->milli() : parsed->units(), 0, kMaxAmount);
}

Load load_of(const Object& pod, Names& names) {
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec) return {.amounts = {0, 0, 0, 1}};
  return Adder(*spec, pod.as<core::v1::Pod>()->status(), names).run();
}

}  // namespace kubus::scheduler
