// Runs checks: commands in a container, or requests over the network. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/probes/check.h"
#include "agents/kubelet/probes/network.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

struct Verdict {
  bool good = false;
  std::string message;   // the reason if not good
  bool cut = false;      // it timed out
  bool unknown = false;  // the runtime couldn't run the command
};

class Checker {
 public:
  using Done = std::function<void(const Verdict&)>;
  struct Where {
    std::string container_id;
    std::string address;  // the Pod's
  };

  Checker(bus::Ports ports, Runtime& runtime, Network& network);

  // Calls `done` once, in a later turn, with the result, or with a failure after `timeout`. Never
  // after this is destroyed.
  void run(const Check& check, const Where& where, bus::Duration timeout, Done done,
           bool is_probe = false);

 private:
  struct Run {
    Done done;
    std::unique_ptr<bus::Timer> cut, turn;
    bus::Instant until;
    bool any_status = false;
    int redirects = 0;
  };
  void exec(uint64_t number, const Check& check, const std::string& container_id,
            bus::Duration timeout, bool is_probe);
  void get(uint64_t number, ClientRequest request);
  void on_answer(uint64_t number, const ClientRequest& asked, const Result<ClientAnswer>& answer);
  void finish(uint64_t number, Verdict verdict);

  bus::Ports ports_;
  Runtime& runtime_;
  Network& network_;
  std::map<uint64_t, Run> runs_;
  uint64_t next_ = 1;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
