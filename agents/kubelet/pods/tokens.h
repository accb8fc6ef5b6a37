// ServiceAccount tokens for this node's Pods: requested when a Pod needs them, and again after 80 %
// of their lifetime, or sooner if a clock may have been wrong. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "agents/kubelet/pods/references.h"
#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// The tokens in a Pod's projected volumes.
std::set<TokenKey> token_keys(const Object& pod);

class TokenCache {
 public:
  TokenCache(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Requests tokens that are missing or due. Calls `done` in a later turn, or at once if there are
  // none. If a request fails, the old tokens stay.
  void fetch(const Object& pod, std::function<void()> done);
  // The same for other tokens than those of its volumes.
  void fetch(const Object& pod, const std::set<TokenKey>& keys, const std::function<void()>& done);
  // When a token that lookup() returns expires, in unix nanoseconds.
  int64_t end_of(const std::string& pod_uid, const TokenKey& key) const {
    return tokens_.at(pod_uid).at(key).ends;
  }
  TokenLookup lookup(const std::string& pod_uid) const;
  // The time when the first of the Pod's tokens is due for renewal; 0: it has none.
  int64_t due(const std::string& pod_uid) const;
  void forget(const std::string& pod_uid);
  // Makes all tokens due, because another key signs now.
  void outdate_all();
  // Whether the Pod has such a token that the store has neither replaced nor refused.
  bool has_outdated(const std::string& pod_uid) const;

 private:
  struct Token {
    std::string text, error;
    int64_t asked = 0, due = 0, ends = 0;  // unix nanoseconds
    bool outdated = false;
  };
  int64_t due_of(const Token& token) const;
  void ask(const Object& pod, const TokenKey& key, std::function<void()> done);
  void on_token(const std::string& uid, const TokenKey& key, const Result<kit::Answer>& answer);

  bus::Ports ports_;
  kit::Client& client_;
  std::map<std::string, std::map<TokenKey, Token>> tokens_;  // by uid of the Pod
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
