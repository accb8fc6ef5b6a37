// The port through which the controllers ask a machine's kernel whether it is there. A kernel
// answers even if all programs of its machine are stopped. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

namespace kubus::controllers::nodelifecycle {

struct ProbeTarget {
  std::string address;  // of the machine; "" : unknown
  uint16_t port = 0;    // of its kubelet
  friend bool operator==(const ProbeTarget&, const ProbeTarget&) = default;
};

enum class ProbeResult : uint8_t {
  kNothing,     // so far
  kEcho,        // the machine answered a ping
  kPortClosed,  // the machine answered that nothing listens on the port
  kPortOpen,
  kNotSent,  // a fault of this machine, which says nothing about the other
};

// Has no callback: an answer that arrives while this process doesn't run is still found in time.
class Probe {
 public:
  virtual ~Probe() = default;
  // Sends one more request. Answers to earlier ones still count.
  virtual void send() = 0;
  // Doesn't block. Destroy the probe after any result but kNothing.
  virtual ProbeResult result() = 0;
};

class Prober {
 public:
  virtual ~Prober() = default;
  // Sends nothing yet.
  virtual std::unique_ptr<Probe> open(const ProbeTarget& target) = 0;
};

}  // namespace kubus::controllers::nodelifecycle
