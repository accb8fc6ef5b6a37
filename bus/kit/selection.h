// A cache of one kind that follows a selection (bus/selections.h) if the store has it, and else the
// kind's entire lane. It changes between the two by itself, for example in an upgrade, and serves
// the former cache until the new one is complete. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kit {

class Selection {
 public:
  // `lane`: the selection; "": always the entire lane.
  Selection(bus::Ports ports, Client& client, InformerOptions options, std::string lane);
  Selection(const Selection&) = delete;

  // Sets the handler of changes. After a change of the lane it is called for all objects.
  void on_change(Informer::OnChange handler) { changed_ = std::move(handler); }
  // Sets the handler that is called when the cache is complete, also after a change of the lane.
  void on_synced(std::function<void()> handler) { synced_ = std::move(handler); }
  void start();
  // Follows the entire lane from now on. Call it after start().
  void widen();

  bool synced() const { return current_->synced(); }
  // Whether all objects are current. Otherwise what the selection omits is as old as the list.
  bool is_entire() const { return synced() && current_->options().node.empty(); }
  // Don't keep the reference beyond the current callback.
  const Informer& cache() const { return *current_; }

 private:
  void probe();
  void probe_after(bus::Duration delay);
  void on_probe(const Status& status);
  void follow(const std::string& lane);
  void take_next();

  bus::Ports ports_;
  Client& client_;
  InformerOptions options_;
  std::string lane_;
  int failures_ = 0;  // of probes, in a row
  Informer::OnChange changed_ = [](const Informer::Change&) {};
  std::function<void()> synced_ = [] {};
  std::unique_ptr<Informer> current_, next_;  // the first current_ is empty, and never starts
  std::unique_ptr<bus::Timer> timer_;
  std::unique_ptr<bus::Subscription> leaders_, states_;
  Lifetime lifetime_;
};

}  // namespace kubus::kit
