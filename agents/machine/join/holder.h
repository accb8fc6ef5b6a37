// Makes this machine the holder of its node, unless another machine runs as that node: see
// services/common/kinds/nodes/holder.h. Only the other machine's answer refuses this one, so a
// reboot or a new address needs no person. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <string>

#include "agents/machine/state/config.h"
#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::machine {

// Returns this machine as the annotations name it.
std::string own_machine_id(const ClusterConfig& config);

// Keeps this machine from starting until a person acts. It would otherwise take over with its older
// files at the holder's next reboot.
Status record_refusal(const Layout& layout, const std::string& holder_address);
Status remove_refusal(const Layout& layout);
// Returns kForbidden with the remedies if a refusal is recorded.
Status check_not_refused(const Layout& layout, const ClusterConfig& config);

// Returns whether a kubelet of this cluster answers at ADDRESS:PORT. Blocks for up to a second.
bool kubelet_answers(const Layout& layout, const std::string& server);

class NodeHolder {
 public:
  // A holder that doesn't answer within this time is replaced. It covers a restart of its agents.
  static constexpr std::chrono::seconds kAnswerTime{5};
  // The same while a kubelet answers at its address. It covers a connection that still leads to the
  // control plane as it was before a reboot. It ends, because another node may have that address.
  static constexpr std::chrono::seconds kLongAnswerTime{45};

  struct Handlers {
    std::function<void()> on_held;  // each time that this machine finds itself the holder again
    std::function<void(const std::string& holder_address)> on_refused;  // once, and last
    std::function<bool(const std::string& server)> kubelet_answers;
  };

  NodeHolder(bus::Ports ports, kit::Client& client, std::string machine, Handlers handlers);
  NodeHolder(const NodeHolder&) = delete;

  // Takes each version of the Node; an empty one if there is none.
  void on_node(const Object& node);

 private:
  enum class State : uint8_t {
    kNew,      // it hasn't asked the present holder
    kAsking,   // it is the candidate
    kOverdue,  // the time for an answer has passed
    kHolding,
    kRefused,
  };

  void reconcile();
  void hold();
  void take_over();
  void ask();
  void await_answer(std::chrono::seconds waited);
  void start_over();
  void write(boost::json::object annotations, Revision precondition, std::function<void()> done);
  std::string_view annotation(const char* key) const { return node_.annotation(key).value_or(""); }

  bus::Ports ports_;
  kit::Client& client_;
  std::string machine_;
  Handlers handlers_;
  Object node_;
  State state_ = State::kNew;
  std::string holder_;  // to which `state_` refers
  bool is_writing_ = false;
  bool is_ahead_ = false;  // `node_` is from a reply, and on_node() may still get earlier versions
  std::unique_ptr<bus::Timer> answer_timer_, retry_timer_;
  std::unique_ptr<bus::Subscription> bus_state_;
  Lifetime lifetime_;
};

}  // namespace kubus::machine
