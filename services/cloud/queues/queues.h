// Gives each Queue a stream on their server, an account there of its own, and a Secret with its
// credentials. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "bus/kit/reconciler.h"
#include "services/cloud/queues/plan.h"
#include "services/cloud/queues/server.h"
#include "services/cloud/queues/service.h"
#include "services/cloud/shared/shared.h"

namespace kubus::cloud {

struct QueueOptions {
  bus::Bus* server = nullptr;  // a connection to the server of Queues; null: there are no Queues
  std::string password;        // of its administrator
  QueueAddress address;
  std::string problem;  // why the server can't run; "" : it does
  // Replaces the server's file with the accounts.
  std::function<Status(const std::string& text)> write_accounts;
  // Deletes what remains of an account on disk.
  std::function<void(const std::string& account)> remove_files;
};

class Queues {
 public:
  Queues(Shared& shared, QueueOptions options);
  Queues(const Queues&) = delete;

  void set_fence(const std::optional<kit::Fence>& fence) { reconciler_.set_fence(fence); }

 private:
  struct Work {
    std::string uid;
    std::string password;  // until the Secret has one
    bool busy = false;     // a request is under way
    std::string settings;  // that the stream has
    std::string error;     // why it doesn't have others
    bool removed = false;
    std::optional<Error> secret_error;  // why the store didn't create the Secret
  };

  void reconcile(kit::Pass& pass);
  void serve(kit::Pass& pass, const Object& queue, Work& work);
  void ensure_secret(kit::Pass& pass, const Object& queue, Work& work);
  void remove(kit::Pass& pass, const Object& queue, Work& work);
  void report(kit::Pass& pass, const Object& queue, const Readiness& readiness);
  void ensure_password(const Object& queue, Work& work);
  std::string render_accounts() const;
  bool apply_accounts();
  std::string password_of(const Object& queue) const;
  Object secret_of(const Object& queue) const;
  // Calls `act` with the Queue's state, if it still exists, and continues.
  QueueServer::Done then(const Object& queue, std::function<void(Work&, const Status&)> act);
  void retry_all(bus::Duration delay);
  void on_state();

  Shared& shared_;
  QueueOptions options_;
  QueueServer server_;
  kit::Informer queues_, secrets_, slices_;
  std::map<std::string, Work> work_;
  std::string accounts_;         // that the server has; "" : unknown
  std::string wanted_accounts_;  // "" : to be rendered again
  std::string reload_error_;
  bool reloading_ = false;
  std::optional<bus::Instant> away_since_;  // the server
  kit::Reconciler reconciler_;
  std::unique_ptr<bus::Subscription> state_;
};

}  // namespace kubus::cloud
