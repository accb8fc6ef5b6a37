// Since Linux 6.6, an interface has a list of eBPF programs that runs before its filters. Network
// plugins such as Cilium end each packet's way there, so that no filter sees it.
#pragma once

#include <bpf/libbpf.h>

#include <cstdint>

namespace kubus::kubelet {

// Keeps a program at the head of one such list, until this object or the process ends.
class TcxLink {
 public:
  TcxLink() = default;
  TcxLink(const TcxLink&) = delete;
  TcxLink& operator=(const TcxLink&) = delete;
  ~TcxLink() { detach(); }

  // Attaches `program` if another one is first. Returns whether it has done so.
  bool get_ahead(int program, int interface, bpf_tc_attach_point point);

 private:
  void detach();

  int link_ = -1;
  uint32_t program_id_ = 0;
};

}  // namespace kubus::kubelet
