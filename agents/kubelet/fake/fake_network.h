// A network in memory, for tests. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/probes/network.h"

namespace kubus::kubelet {

class FakeNetwork final : public Network {
 public:
  explicit FakeNetwork(bus::Clock& clock) : clock_(clock) {}

  // ---- set by tests: answers by "path" of HTTP requests or "port" of connections; all others are
  // refused
  void answer(const std::string& to, int status, const std::string& location = "") {
    answers_[to] = {status, {{"location", location}}, ""};
  }
  // Accepts all others instead, with status 200; seen() stays empty.
  void accept_all() { accepts_all_ = true; }
  void refuse(const std::string& to) { answers_.erase(to); }
  void hang(const std::string& to) { answers_[to] = {kHangs, {}, ""}; }

  // ---- requests so far: "GET http://10.0.0.1:80/x", "connect 10.0.0.1:80", "health 10.0.0.1:80"
  const std::vector<std::string>& seen() const { return seen_; }

  void get(const ClientRequest& request, std::function<void(Result<ClientAnswer>)> done) override;
  void connect(const std::string& host, int port, bus::Duration timeout,
               std::function<void(Status)> done) override;
  void health(const std::string& host, int port, const std::string& service, bus::Duration timeout,
              std::function<void(Status)> done) override;

 private:
  static constexpr int kHangs = -1;
  void later(const std::string& to, std::function<void(Result<ClientAnswer>)> done);

  bus::Clock& clock_;
  std::map<std::string, ClientAnswer> answers_;
  std::vector<std::string> seen_;
  bool accepts_all_ = false;
  int next_ = 1;
  std::map<int, std::unique_ptr<bus::Timer>> timers_;
};

}  // namespace kubus::kubelet
