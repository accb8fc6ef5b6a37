// Orders to the machines of the control plane, and their reports, encrypted from end to end: the
// holder of a leaked CA key can make tickets, and may be listening on the bus. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/machine/members/messages.h"
#include "agents/machine/state/rotations.h"
#include "bus/ports/ports.h"
#include "services/common/host/pki/pki.h"

namespace kubus::machine {

// The name under which a control plane on one machine answers.
inline constexpr const char* kOnlyMachine = "this machine";

struct KeyReport {
  struct OfKey {
    std::string signer;  // the hash of the key that signs
    Rotation rotation;   // without secrets
  };
  std::map<const SigningKey*, OfKey> keys;
  std::string error = {};  // why the order has failed, or the record can't be read
};

// Carries out the orders to this machine.
class RotationKeeper {
 public:
  // `on_written`: the bus servers must read their files again.
  RotationKeeper(bus::Ports ports, const ClusterName& cluster, Layout layout,
                 std::function<void()> on_written);
  RotationKeeper(const RotationKeeper&) = delete;

 private:
  void on_request(const RotationMessage& request);
  Status obey(const std::string& order);

  bus::Ports ports_;
  bus::Subjects subjects_;
  Layout layout_;
  std::function<void()> on_written_;
  std::optional<pki::KeyPair> own_;  // created at the first request
  std::string obeyed_;               // the sender's key of the last order, which may be repeated
  Buffer answer_;                    // to that order
  std::unique_ptr<bus::Subscription> requests_;
};

// Sends one order to some machines, or only asks for their reports, until all have answered.
class KeyExchange {
 public:
  static Result<std::unique_ptr<KeyExchange>> start(bus::Ports ports, const ClusterName& cluster,
                                                    const Layout& layout,
                                                    const std::vector<std::string>& machines,
                                                    std::optional<Rotation> order);
  KeyExchange(const KeyExchange&) = delete;

  // Returns a machine that hasn't answered yet; "" if all have.
  std::string missing() const { return waiting_.empty() ? "" : waiting_.begin()->first; }
  const std::map<std::string, KeyReport>& reports() const { return reports_; }

 private:
  KeyExchange(bus::Ports ports, const ClusterName& cluster) : ports_(ports), subjects_(cluster) {}
  void on_repeat_timeout();
  void on_answer(const RotationMessage& answer);

  bus::Ports ports_;
  bus::Subjects subjects_;
  std::string secret_;
  pki::KeyPair own_;
  std::optional<Rotation> order_;
  std::map<std::string, RotationMessage> waiting_;  // the request to each machine
  std::map<std::string, KeyReport> reports_;
  std::unique_ptr<bus::Subscription> answers_;
  std::unique_ptr<bus::Timer> repeat_;
};

}  // namespace kubus::machine
