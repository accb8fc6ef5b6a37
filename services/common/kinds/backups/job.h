// What the machine that takes or restores a backup sends to a node, and gets back. Pure.
//
// A stream starts with kGreeting on kIn, an empty Reply on kErr, and the Job on kIn. After that,
// kOut has the requests of the node's restic to the claim's repository and kIn their answers, in
// the HTTP/2 of `rclone serve restic --stdio`. Each further Reply is on kErr too.
//
// A message is a zero byte, a size of 32 bits, and a table of schemas/bus/orders.fbs. For programs
// of 0.2.0 it is a line of JSON. They send no greeting, and end a stream that has one with
// kBadRequest.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/backups/consistency.h"

namespace kubus::backups {

// Of a Job, and of all Replies to it.
inline constexpr size_t kMaxMessageBytes = 128 << 10;
inline constexpr std::string_view kGreeting = "\n";

enum class Form : uint8_t { kTable, kJson };

struct Job {
  enum class Action : uint8_t {
    // Runs the commands before a backup, and replies. Runs those after it once kIn is closed, or
    // the stream breaks.
    kHold,
    kSave,
    // kAlreadyExists: the directory has files, and `replace` isn't set; kConflict: it is in use.
    kRestore
  };
  Action action = Action::kHold;
  std::string ns;
  std::vector<std::string> claims;  // only kHold has several
  // ---- kSave and kRestore ----
  std::string volume = {}, path = {};  // the PersistentVolume's name and spec.local.path
  bool own = false;                    // kubus.io/local has provisioned it
  int64_t bytes = 0;                   // its capacity
  std::string password = {};           // of the repository
  std::string tag = {};                // kSave: of the new snapshot
  std::string snapshot = {};           // kRestore
  bool replace = false;                // kRestore
  // kHold: for all commands before the backup, and again for those after it; 0: no limit
  int64_t limit_seconds = 0;
  bool partial = false;  // kRestore: files that restic can't restore don't stop the others
  // kRestore: a user of the namespace has ordered it, who can't delete former files on the node.
  bool by_user = false;
  // kRestore: the id of a LocalSnapshot. If it has the present files, it is their only copy
  // afterwards.
  std::string kept_in = {};
};

struct Reply {
  std::string snapshot = {};
  std::string summary = {};  // for people
  // The end of a failed command's output. It can have secrets, so only a terminal may show it.
  std::string output = {};
  bool held = false;             // kHold: the commands before the backup have succeeded
  Consistency consistency = {};  // kSave
};

std::string message_of(const Job& job, Form form);
std::string message_of(const Reply& reply, Form form);
// Removes the first message from the input, and returns it; "" if it is incomplete.
std::string take_message(std::string* input);
// Both read either form. kBadRequest: the message is malformed. Errors never quote it.
Result<Job> parse_job(std::string_view message);
Result<Reply> parse_reply(std::string_view message);

bool is_snapshot_id(std::string_view text);

// Returns the variables that give restic this password, whatever else the environment has.
std::map<std::string, std::string> restic_variables(const std::string& password);

// Collects what matters of restic's output, in bounded memory. Its plain text is the same from 0.14
// on, while the JSON of 0.14 lacks the text of errors.
class ResticOutput {
 public:
  void add(std::string_view line);
  // Files that were deleted while restic read their directory are no error.
  Status result(int exit_code) const;
  // Whether a restore has come to its end, but without some files.
  bool has_failed_files() const { return skipped_ && counted_errors_; }
  const std::string& snapshot() const { return snapshot_; }
  // "3 files, 1.2 GiB, 40 MiB new"
  std::string summary() const;

 private:
  std::string snapshot_, processed_, added_, error_, fatal_, last_;
  bool vanished_ = false, skipped_ = false, counted_errors_ = false;
};

}  // namespace kubus::backups
