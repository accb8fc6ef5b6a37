#include "agents/kubelet/fake/fake_network.h"

namespace kubus::kubelet {

void FakeNetwork::later(const std::string& to, std::function<void(Result<ClientAnswer>)> done) {
  auto found = answers_.find(to);
  if (found != answers_.end() && found->second.status == kHangs) return;
  Result<ClientAnswer> answer = Error(Code::kUnavailable, "connect: Connection refused");
  if (accepts_all_) {
    answer = ClientAnswer{200, {}, ""};
    seen_.clear();
  }
  if (found != answers_.end()) answer = found->second;
  int number = next_++;
  timers_[number] = clock_.after(std::chrono::milliseconds(1), [this, number, answer, done] {
    auto keep = timers_.extract(number);
    done(answer);
  });
}

void FakeNetwork::get(const ClientRequest& r, std::function<void(Result<ClientAnswer>)> done) {
  seen_.push_back(std::string("GET http") + (r.tls ? "s" : "") + "://" + r.host + ":" + r.port +
                  r.message.target);
  later(r.message.target, std::move(done));
}

void FakeNetwork::connect(const std::string& host, int port, bus::Duration,
                          std::function<void(Status)> done) {
  seen_.push_back("connect " + host + ":" + std::to_string(port));
  later(std::to_string(port), [done = std::move(done)](const Result<ClientAnswer>& r) {
    done(r ? Status() : Status(r.error()));
  });
}

void FakeNetwork::health(const std::string& host, int port, const std::string&, bus::Duration,
                         std::function<void(Status)> done) {
  seen_.push_back("health " + host + ":" + std::to_string(port));
  later(std::to_string(port), [done = std::move(done)](const Result<ClientAnswer>& r) {
    done(r ? Status() : Status(r.error()));
  });
}

}  // namespace kubus::kubelet
