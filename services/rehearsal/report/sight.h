// What the asker may read before the change, as the authorizer of a fork's store decides it.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "services/rehearsal/fork/fork.h"
#include "services/rehearsal/rehearse.h"

namespace kubus::rehearsal {

// Returns a source with the asker's permissions; null if the asker has all.
std::unique_ptr<inquiry::Source> source_of(Fork& fork, const Asker& asker);

class Sight {
 public:
  // The arguments must outlive it.
  Sight(const std::shared_ptr<const Snapshot>& snapshot, const Asker& asker, const Limits& limits)
      : snapshot_(snapshot), asker_(asker), limits_(limits) {}

  // Sets the source that is asked: the asker's, in a fork whose permissions are unchanged. With
  // null, a fork is opened when one is needed.
  void ask_through(inquiry::Source* unchanged) { lent_ = unchanged; }

  // `ns` "": in all namespaces.
  bool lists(const schema::KindInfo& kind, const std::string& ns) { return asks({&kind, ns, ""}); }
  bool reads(const ObjectKey& key) { return lists(*key.kind, key.ns) || asks(key); }

  // The first failure. The answers after it were "no".
  const Status& status() const { return status_; }

 private:
  bool asks(const ObjectKey& key);
  inquiry::Source* source();

  const std::shared_ptr<const Snapshot>& snapshot_;
  const Asker& asker_;
  const Limits& limits_;
  inquiry::Source* lent_ = nullptr;
  std::unique_ptr<Fork> own_fork_;
  std::unique_ptr<inquiry::Source> own_source_;
  std::map<std::tuple<std::string, std::string, std::string, std::string>, bool> known_;
  Status status_;
};

}  // namespace kubus::rehearsal
