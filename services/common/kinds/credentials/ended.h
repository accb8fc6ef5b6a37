// The credentials that were deleted or replaced, so that a restore doesn't bring them back: those
// of Users, of joined machines and guests, and tokens for machines. Pure.
#pragma once

#include <array>
#include <set>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::credentials {

// The list's file, beside that of the revocations.
inline constexpr const char* kEndedFile = "ended.json";

// Where the objects with such credentials are.
struct Holders {
  const char *group, *resource, *ns, *fields;
  const char* word;  // for one of them in a sentence
  const schema::KindInfo& kind() const { return schema::builtin_kind(group, resource); }
};
inline constexpr std::array kHolders{
    Holders{"kubus.io", "nodecredentials", "", "", "machine"},
    Holders{"kubus.io", "guestnodes", "", "", "guest"},
    Holders{"kubus.io", "users", "", "", "user"},
    Holders{"", "secrets", "kube-system", "type=bootstrap.kubernetes.io/token", "join token"}};

// Returns "user/ann/DIGEST" for each password or token that the object accepts. An undo creates
// the object with another uid but the same ids. They reveal nothing of the secret.
std::set<std::string> credential_ids(const Object& holder);

class EndedList {
 public:
  // Reads the result of text(). An empty text is an empty list. kBadRequest: it is malformed.
  static Result<EndedList> parse(std::string_view text);
  std::string text() const;

  // Takes all ids that the cluster has now. Those that it had at the last call and lacks now have
  // ended. One that has returned, as by an undo, hasn't. Returns whether the list has changed.
  bool update(std::set<std::string> present);
  // For a restore: what the backup doesn't have yet hasn't ended.
  void forget_present() { present_.clear(); }
  // Whether any credential of the object has ended.
  bool covers(const Object& holder) const;
  bool empty() const { return ended_.empty(); }

 private:
  std::set<std::string> present_, ended_;
};

}  // namespace kubus::credentials
