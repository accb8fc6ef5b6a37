// Records the logins of people at a provider, which limit the groups of their Subscriptions and
// Guards. It writes once for each new token, never for each request. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

class LoginRecorder {
 public:
  // Callbacks of `client` must not run after this object's destruction.
  LoginRecorder(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Call for each authenticated request. Does nothing unless a provider has authenticated it.
  void note(const Peer& peer);

 private:
  using Person = std::pair<std::string, std::string>;  // issuer and user
  struct Latest {
    int64_t time = 0;
    std::vector<std::string> groups;  // that all tokens of that time have
    bool unsent = false, sending = false;
  };

  void send(const Person& person);
  void on_sent(const Person& person, const Result<Object>& written);

  bus::Ports ports_;
  kit::Client& client_;
  std::map<Person, Latest> latest_;
  std::unique_ptr<bus::Timer> retry_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
