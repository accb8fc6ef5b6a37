#include "agents/kubelet/calls/tap/tcx.h"

#include <bpf/bpf.h>
#include <unistd.h>

#include <array>
#include <utility>

namespace kubus::kubelet {
namespace {

// The headers of Debian 12 lack BPF_TCX_INGRESS, BPF_TCX_EGRESS and BPF_F_BEFORE.
constexpr int kIngress = 46, kEgress = 47;
constexpr uint32_t kAtHead = 1U << 3;
constexpr uint32_t kMaxPrograms = 64;

// Returns 0 if the list is empty, or the kernel has none.
uint32_t first_program_id(int interface, bpf_attach_type list) {
  std::array<uint32_t, kMaxPrograms> ids{};
  LIBBPF_OPTS(bpf_prog_query_opts, query, .prog_ids = ids.data(), .prog_cnt = kMaxPrograms);
  return bpf_prog_query_opts(interface, list, &query) == 0 ? ids.front() : 0;
}

}  // namespace

bool TcxLink::get_ahead(int program, int interface, bpf_tc_attach_point point) {
  const auto list = static_cast<bpf_attach_type>(point == BPF_TC_INGRESS ? kIngress : kEgress);
  const uint32_t first = first_program_id(interface, list);
  if (first == 0 || first == program_id_) return false;
  detach();  // a list can't have a program twice
  LIBBPF_OPTS(bpf_link_create_opts, options, .flags = kAtHead);
  link_ = bpf_link_create(program, interface, list, &options);
  if (link_ < 0) return false;
  bpf_link_info info{};
  uint32_t size = sizeof info;
  if (bpf_obj_get_info_by_fd(link_, &info, &size) == 0) program_id_ = info.prog_id;
  return true;
}

void TcxLink::detach() {
  program_id_ = 0;
  if (link_ >= 0) ::close(std::exchange(link_, -1));
}

}  // namespace kubus::kubelet
