// Keeps fields of objects as they are wanted. Each object has its own backoff, so one that the API
// refuses delays no other. Loop thread only.
#pragma once

#include <boost/json/value.hpp>
#include <map>

#include "bus/kit/reconciler.h"

namespace kubus::acme {

class Writer {
 public:
  // Merge patches; null deletes the object. Secrets and Leases are created if they are missing.
  using Wanted = std::map<ObjectKey, boost::json::value>;

  // `informers`: one for each kind, not yet started. `on_refusal` runs when refusal() changes.
  Writer(bus::Ports ports, kit::Client& client, const kit::Fence& fence,
         const std::vector<kit::Informer*>& informers, std::function<void()> on_refusal);

  void want(Wanted wanted);
  // Whether the store has the wanted fields.
  bool is_written(const ObjectKey& key) const;
  // Returns why the API has refused the last write; "" if it hasn't.
  std::string refusal(const ObjectKey& key) const;

 private:
  struct Entry {
    ObjectKey key;
    boost::json::value patch;
    std::string refusal;
  };
  Object find(const ObjectKey& key) const;
  void write(kit::Pass& pass);

  std::map<uint16_t, kit::Informer*> informers_;  // by the kind's number
  std::function<void()> on_refusal_;
  std::map<std::string, Entry> entries_;
  kit::Reconciler reconciler_;
};

}  // namespace kubus::acme
