// Network namespaces with clients and servers in them, to test rules with real packets. Needs root.
#pragma once

#include <functional>
#include <string>
#include <thread>

namespace kubus::proxy::testing {

constexpr int kAnswerMs = 10'000;  // for the thread of a Server

// Runs a command of a test's setup; a failure ends the test program.
void run(const std::string& command);

// A command that waits until a link carries packets. The kernel activates it in the background, up
// to a second after both ends were set up.
inline std::string wait_for_link(const std::string& name) {
  return "until ip link show " + name + " | grep -q 'state UP'; do sleep 0.05; done";
}

class Namespace {
 public:
  Namespace();
  ~Namespace();
  Namespace(const Namespace&) = delete;
  // Runs `f` in this namespace, on a thread of its own. Sockets that it opens stay in it.
  void in(const std::function<void()>& f) const;
  // Connects the caller's namespace, which gets the address `near`, with this one, which gets `far`
  // in the same /24 and sends everything that way.
  void connect(const std::string& interface, const std::string& near, const std::string& far);

 private:
  int fd_ = -1;
};

// Answers on port 8080, TCP and UDP, with "NAME CLIENT-ADDRESS".
class Server {
 public:
  Server(const Namespace* where, std::string name);  // null: the caller's namespace
  ~Server();
  Server(const Server&) = delete;

 private:
  void serve();
  std::string name_;
  int tcp_ = -1, udp_ = -1, stop_[2];
  std::thread thread_;
};

// Sends a request and returns the answer, or "refused" or "timeout".
// `where` null: from the caller's namespace.
std::string ask(const Namespace* where, const std::string& address, int port);

// A UDP socket that stays open: its packets are one flow.
class UdpClient {
 public:
  UdpClient(const Namespace* where, const std::string& address, int port);
  ~UdpClient();
  UdpClient(const UdpClient&) = delete;
  std::string ask(int wait_ms = kAnswerMs);

 private:
  int fd_ = -1;
};

}  // namespace kubus::proxy::testing
