// The Secrets with certificates and passwords that Ingresses name, kept up to date. No others are
// read. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "agents/ingress/routing/ingresses.h"
#include "bus/kit/client.h"
#include "bus/kit/feed.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::ingress {

class Secrets {
 public:
  // `changed` is called after one of the requested Secrets has been read.
  Secrets(bus::Ports ports, kit::Client& client, std::function<void()> changed);
  Secrets(const Secrets&) = delete;

  // Replaces the set of requested Secrets, which are NAMESPACE/NAME.
  void request(const std::set<std::string>& names);
  // Whether all of them have been read.
  bool complete() const;
  const std::map<std::string, NamedSecret>& all() const { return found_; }

 private:
  void follow();
  void read(const std::string& name);
  void on_read(const std::string& name, const Result<Object>& object);

  bus::Ports ports_;
  kit::Client& client_;
  std::function<void()> changed_;
  std::set<std::string> requested_;
  std::map<std::string, NamedSecret> found_;
  std::map<std::string, std::unique_ptr<bus::Timer>> retries_;
  std::unique_ptr<kit::Feed> feed_;
  std::unique_ptr<bus::Timer> follow_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress
