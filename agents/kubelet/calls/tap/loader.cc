#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include <algorithm>
#include <map>

#include "agents/kubelet/calls/tap.h"
#include "agents/kubelet/calls/tap/bpf/shared.h"
#include "agents/kubelet/calls/tap/tcx.h"
#include "agents/kubelet/calls/tap/veths.h"
#include "schemas/lib/base/ip.h"
#include "services/common/host/os/files.h"

extern "C" const char kubus_tap_begin[], kubus_tap_end[];

namespace kubus::kubelet {
namespace {

static_assert(TAP_COUNTERS == calls::kCounters.size() && TAP_BUCKETS == requests::kBuckets);
static_assert(decltype(requests::kBoundsMs){TAP_BOUNDS_MS} == requests::kBoundsMs);
static_assert(calls::PeerType{TAP_OTHERS} == calls::PeerType::kOthers);
static_assert(calls::Protocol{TAP_REDIS} == calls::Protocol::kRedis);

using BpfObject = std::unique_ptr<bpf_object, void (*)(bpf_object*)>;

// All releases must use this handle and priority, to replace each other's filters.
constexpr uint32_t kFilterHandle = 0x6b756275, kFilterPriority = 1;
constexpr std::pair<bpf_tc_attach_point, const char*> kFilters[] = {
    {BPF_TC_INGRESS, "kubus_from_pod"}, {BPF_TC_EGRESS, "kubus_to_pod"}};

void detach_filter(int veth, bpf_tc_attach_point point) {
  LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = veth, .attach_point = point);
  LIBBPF_OPTS(bpf_tc_opts, filter, .handle = kFilterHandle, .priority = kFilterPriority);
  bpf_tc_detach(&hook, &filter);  // it fails if the filter or the veth is gone
}

void detach_filters(int veth) {
  for (const auto& [point, name] : kFilters) detach_filter(veth, point);
}

TapRow row_from(const std::string& id, const tap_row_key& key, const tap_row& counts) {
  TapRow row{.id = id, .type = calls::PeerType{key.type}, .port = key.port};
  if (key.type == TAP_ADDRESS) {
    bool ipv4 = IN6_IS_ADDR_V4MAPPED(key.address);
    row.address =
        ip::text_of(ipv4 ? ip::from_bytes(&key.address[3], 4) : ip::from_bytes(key.address, 16));
    row.tally.protocol = calls::Protocol{counts.protocol};
  }
  for (size_t i = 0; i < TAP_COUNTERS; ++i)
    row.tally.*calls::kCounters[i].member = counts.counters[i];
  std::ranges::copy(counts.latencies, row.tally.latencies.begin());
  row.tally.latency_sum_us = counts.latency_sum_us;
  return row;
}

class KernelTap final : public Tap {
 public:
  explicit KernelTap(BpfObject object) : object_(std::move(object)) {}

  Status watch(const std::string& id, const std::vector<std::string>& addresses) override {
    auto veths = list_veths();
    if (!veths) return veths.error();
    std::erase_if(*veths, [&](const Veth& veth) {
      auto known = pods_.find(veth.index);
      bool taken = known != pods_.end() && !known->second.forgotten && known->second.id != id;
      return taken || !leads_to(veth, addresses);
    });
    if (veths->empty()) return Error(Code::kNotFound, "no veth leads to the Pod's address");
    if (veths->size() > 1) return Error(Code::kConflict, "several veths lead to the Pod's address");
    forget(id);
    Pod& pod = pods_[veths->front().index];
    pod.links.clear();
    Status attached = attach(veths->front(), pod);
    pod.id = id;
    pod.forgotten = !attached;
    return attached;
  }

  void forget(const std::string& id) override {
    for (auto& [veth, pod] : pods_) pod.forgotten |= pod.id == id;
  }

  std::vector<TapRow> drain() override {
    const char packet[64] = {};
    LIBBPF_OPTS(bpf_test_run_opts, sweep, .data_in = packet, .data_size_in = sizeof packet);
    if (bpf_prog_test_run_opts(program("kubus_sweep"), &sweep) != 0) return {};
    // The filters now write to the rows of the next interval.
    const int rows = map("kubus_rows");
    std::vector<tap_row_key> finished;
    tap_row_key next{};
    for (void* last = nullptr; bpf_map_get_next_key(rows, last, &next) == 0; last = &next) {
      if (next.interval != sweep.retval) finished.push_back(next);
    }
    std::vector<TapRow> out;
    for (const tap_row_key& key : finished) {
      tap_row counts{};
      auto pod = pods_.find(static_cast<int>(key.veth));
      if (bpf_map_lookup_and_delete_elem(rows, &key, &counts) == 0 && pod != pods_.end())
        out.push_back(row_from(pod->second.id, key, counts));
    }
    for (auto& [veth, pod] : pods_) {
      if (!pod.forgotten) {
        get_ahead_of_plugins(veth, pod);
        continue;
      }
      bpf_map_delete_elem(map("kubus_pods"), &veth);
      detach_filters(veth);
    }
    std::erase_if(pods_, [](const auto& entry) { return entry.second.forgotten; });
    return out;
  }

 private:
  struct Pod {
    std::string id;
    bool forgotten = false;
    std::map<bpf_tc_attach_point, TcxLink> links;
  };

  int map(const char* name) const { return bpf_object__find_map_fd_by_name(object_.get(), name); }
  int program(const char* name) const {
    return bpf_program__fd(bpf_object__find_program_by_name(object_.get(), name));
  }

  // A link takes the place of a filter that a network plugin's program could hide.
  void get_ahead_of_plugins(int veth, Pod& pod) {
    for (const auto& [point, name] : kFilters) {
      if (pod.links[point].get_ahead(program(name), veth, point)) detach_filter(veth, point);
    }
  }

  Status attach(const Veth& veth, Pod& pod) {
    if (Status added = add_clsact(veth); !added) return added;
    for (const auto& [point, name] : kFilters) {
      LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = veth.index, .attach_point = point);
      LIBBPF_OPTS(bpf_tc_opts, filter, .prog_fd = program(name), .flags = BPF_TC_F_REPLACE,
                  .handle = kFilterHandle, .priority = kFilterPriority);
      if (bpf_tc_attach(&hook, &filter) != 0)
        return errno_error("can't add a filter to the Pod's veth");
    }
    get_ahead_of_plugins(veth.index, pod);
    // Counting starts here. With only one filter, requests would seem to get no answer.
    tap_pod entry{.namespace_id = veth.peer_namespace_id};
    if (bpf_map_update_elem(map("kubus_pods"), &veth.index, &entry, BPF_NOEXIST) != 0 &&
        errno != EEXIST)
      return errno_error("can't measure another Pod");
    return {};
  }

  BpfObject object_;
  std::map<int, Pod> pods_;  // by the index of the veth
};

}  // namespace

Result<std::unique_ptr<Tap>> open_tap() {
  libbpf_set_print(nullptr);
  LIBBPF_OPTS(bpf_object_open_opts, options, .object_name = "kubus");
  BpfObject object(bpf_object__open_mem(kubus_tap_begin, kubus_tap_end - kubus_tap_begin, &options),
                   bpf_object__close);
  if (!object || bpf_object__load(object.get()) != 0)
    return errno_error("can't load the eBPF program, which needs root and Linux 5.17 or later");
  return std::unique_ptr<Tap>(std::make_unique<KernelTap>(std::move(object)));
}

Status remove_taps() {
  libbpf_set_print(nullptr);
  auto veths = list_veths();
  if (!veths) return veths.error();
  for (const Veth& veth : *veths) detach_filters(veth.index);
  return {};
}

}  // namespace kubus::kubelet
