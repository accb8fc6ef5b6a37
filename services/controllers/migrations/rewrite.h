// Writes the objects of a kind again, until all have its storage version. Loop thread only.
#pragma once

#include <functional>
#include <string>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::controllers::migrations {

// One attempt. It writes one object at a time, and then reduces the definition's
// status.storedVersions to the storage version. Destroying it cancels it.
class Rewrite {
 public:
  // Calls `done` once, after the constructor has returned: with a sentence about the success, or
  // the first error. That is kConflict if the definition has changed meanwhile.
  Rewrite(kit::Client& client, std::string group, std::string resource, kit::WriteOptions options,
          kit::Client::Done<std::string> done);

 private:
  Result<std::string> without_definition() const;
  void on_definition(const Result<Object>& definition);
  void read_page();
  void write_next();
  void finish();

  kit::Client& client_;
  std::string group_, resource_;
  kit::WriteOptions options_;
  kit::Client::Done<std::string> done_;
  Object definition_;
  const schema::KindInfo* kind_ = nullptr;  // the storage version
  kit::Page page_;                          // only the objects that are still to be written
  Lifetime lifetime_;
};

}  // namespace kubus::controllers::migrations
