// Copies the tables of one member to another, page by page and beside the log: for a member that is
// new, or has been away for longer than the log goes back. On the store's loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/store/engine/engine.h"
#include "services/store/replication/replica.h"

namespace kubus::store {

class TablesSender {
 public:
  // `requested` is called for each page. `engine` must outlive this object.
  TablesSender(bus::Ports ports, const bus::Subjects& subjects, const std::string& name,
               uint64_t id, const Engine& engine, std::function<void()> requested);
  TablesSender(const TablesSender&) = delete;

 private:
  struct Copy;
  void on_request(Payload payload);
  void send(const std::string& to, const Copy& copy);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  uint64_t id_;
  const Engine& engine_;
  std::function<void()> requested_;
  // By the receiver's name. The timer ends a copy that isn't continued.
  std::map<std::string, std::pair<std::shared_ptr<Copy>, std::unique_ptr<bus::Timer>>> copies_;
  std::unique_ptr<bus::Subscription> requests_;
  Lifetime lifetime_;
};

class TablesReceiver {
 public:
  // Returns new, empty tables in place of earlier ones.
  using Open = std::function<Result<std::unique_ptr<Engine>>()>;
  // The tables are complete, with everything up to the base; or they couldn't be written.
  using Done = std::function<void(Result<LogBase>)>;

  TablesReceiver(bus::Ports ports, const bus::Subjects& subjects, std::string name, Open open,
                 Done done);
  TablesReceiver(const TablesReceiver&) = delete;

  // Does nothing while a copy is under way. One without progress for some seconds is dropped.
  void begin(CopySource source);

 private:
  struct Copy;
  void request();
  void on_page(Payload payload);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  std::string name_;
  Open open_;
  Done done_;
  std::shared_ptr<Copy> copy_;
  std::unique_ptr<bus::Timer> timer_;
  std::unique_ptr<bus::Subscription> pages_;
  Lifetime lifetime_;
};

}  // namespace kubus::store
