// The last known Pods of this node, and the ConfigMaps and Secrets that they refer to, on its own
// disk: a kubelet that starts while the store is unavailable continues with them. Files have mode
// 0600, are written atomically and verified when read; damaged ones are ignored. Secrets are
// encrypted. Loop thread only; accesses the disk.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/common/host/secrets/keyring.h"

namespace kubus::kubelet {

class LastKnown {
 public:
  // `dir` "" : keeps nothing. `key_file` is created when it is first needed; "" : `dir`.key.
  // Encrypts the Secrets that an earlier release has left in `dir`.
  LastKnown(bus::Ports ports, std::string dir, std::string key_file = "");
  // Writes pending changes.
  ~LastKnown();
  LastKnown(const LastKnown&) = delete;

  // Writes the object within a tenth of a second; only the last version is written.
  void keep(const Object& object);
  void drop(const ObjectKey& key);
  // Returns an empty Object if there is no undamaged copy.
  Object find(const ObjectKey& key) const;
  // Returns all objects of that kind.
  std::vector<Object> all(const schema::KindInfo& kind) const;
  // Drops all objects of that kind that aren't in `keys`.
  void keep_only(const schema::KindInfo& kind, const std::set<ObjectKey>& keys);

  // Writes and reads an encrypted file elsewhere, at once. nullopt: there is no undamaged file, or
  // its key is lost.
  Status write_secret(const std::string& path, std::string_view text);
  std::optional<std::string> read_secret(const std::string& path) const;
  // Makes a file survive a power cut, within about a second. All files of this class get that.
  void sync_soon(const std::string& path);

 private:
  Object read(const schema::KindInfo& kind, const std::string& path) const;
  std::string path_of(const ObjectKey& key) const;
  void write_soon();
  void flush();
  void sync();

  bus::Ports ports_;
  std::string dir_, key_file_;
  secrets::KeyRing keys_;
  std::map<ObjectKey, Object> pending_;  // empty: to be removed
  std::set<std::string> unsynced_;
  std::unique_ptr<bus::Timer> timer_, sync_timer_;
  bool warned_ = false;
};

}  // namespace kubus::kubelet
