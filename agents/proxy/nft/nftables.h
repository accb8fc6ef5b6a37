// The dataplane on nftables, through libnftables. The only user of it.
#pragma once

#include <memory>
#include <string>

#include "agents/proxy/dataplane.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace boost::asio {
class io_context;
}

namespace kubus::proxy {

class Nftables : public Dataplane {
 public:
  explicit Nftables(bus::Workers& workers);
  ~Nftables() override;
  void apply(std::string commands, std::function<void(Status)> done) override;
  void check(std::string commands, std::function<void(Status)> done) override;
  void on_foreign_change(std::function<void()> handler) override;

  // Reports changes of this table that others make. kUnavailable: the kernel refuses it.
  Status watch(boost::asio::io_context& loop, const std::string& table);

  // Runs commands at once, on the calling thread: kInvalid with what nftables complains about.
  static Status run(const std::string& commands);
  // The same as a dry run.
  static Status dry_run(const std::string& commands);
  // Returns what commands print; "" if one fails.
  static std::string list(const std::string& commands);
  // The same in JSON, without the elements of sets.
  static std::string list_json(const std::string& commands);
  // Whether the kernel has that table.
  static bool present(const std::string& table);

 private:
  struct Context;
  struct Watch;
  void wait();
  void read();
  void on_applied(const Status& status, const std::function<void(Status)>& done);

  bus::Workers& workers_;
  // For worker threads. It is kept because the kernel closes its socket only after all packets that
  // may still use what a transaction removed: that takes far longer than the transaction.
  std::shared_ptr<Context> context_;
  std::unique_ptr<Watch> watch_;
  std::function<void()> on_foreign_change_;
  bool applying_ = false;
  Lifetime lifetime_;
};

}  // namespace kubus::proxy
