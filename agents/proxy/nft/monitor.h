// Counts the transactions that change one nftables table, whoever makes them: a subscriber of the
// kernel's netlink notifications. Not thread-safe.
#pragma once

#include <memory>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::proxy {

class TableMonitor {
 public:
  // Watches the tables of that name in ip and ip6, in the network namespace of the calling thread.
  static Result<std::unique_ptr<TableMonitor>> open(const std::string& table);
  ~TableMonitor();
  TableMonitor(const TableMonitor&) = delete;

  // Readable when there is something to read().
  int descriptor() const;

  struct Seen {
    int transactions = 0;
    bool overrun = false;  // the kernel dropped notifications: anything may have happened
  };
  // Reads all notifications that are queued, without blocking. The kernel queues those of a
  // transaction before it answers whoever made it.
  Seen read();

 private:
  struct Impl;
  explicit TableMonitor(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace kubus::proxy
