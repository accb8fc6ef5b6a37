// Whoever holds the data of volumes: an NFS server, or an outside provider.
#pragma once

#include <boost/json/object.hpp>
#include <functional>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::cloud {

// Both operations can be repeated, and may call `done` before they return.
class Provisioner {
 public:
  // Fields of the PersistentVolume's spec: its source, and perhaps capacity and nodeAffinity.
  using Created = std::function<void(Result<boost::json::object>)>;

  virtual ~Provisioner() = default;
  // After kTimeout, or an error with retry_after_seconds, the volume may still appear.
  virtual void create(const Object& claim, const Object& storage_class, Created done) = 0;
  // Succeeds if the data doesn't exist.
  virtual void remove(const Object& volume, std::function<void(Status)> done) = 0;
};

}  // namespace kubus::cloud
