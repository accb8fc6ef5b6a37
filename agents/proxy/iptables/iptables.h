// The dataplane on iptables, through its programs: whichever backend the machine uses for them.
#pragma once

#include <memory>
#include <string>

#include "agents/proxy/dataplane.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::proxy {

class Iptables : public Dataplane {
 public:
  // `name`: that of the rules' RuleOptions.
  Iptables(const bus::Ports& ports, std::string name);
  void apply(std::string commands, std::function<void(Status)> done) override;
  void check(std::string commands, std::function<void(Status)> done) override;
  // The kernel doesn't report changes of iptables: they are noticed within ten seconds, and only if
  // the chains of Services are no longer used.
  void on_foreign_change(std::function<void()> handler) override;

  // These block, on the calling thread. kInvalid with what iptables complains about.
  static Status run(const std::string& name, const std::string& commands);
  static Status remove(const std::string& name);
  // Whether the kernel uses the chains of that name.
  static bool present(const std::string& name);
  // With a certain program, such as "ip6tables-legacy". kUnavailable: it isn't installed.
  static Result<std::string> save_filter(const std::string& program);
  static Status restore(const std::string& program, const std::string& script);

 private:
  void check_later();

  bus::Workers& workers_;
  bus::Clock& clock_;
  std::string name_;
  std::function<void()> on_foreign_change_;
  std::unique_ptr<bus::Timer> check_;
  Lifetime lifetime_;
};

}  // namespace kubus::proxy
