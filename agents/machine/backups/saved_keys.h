// The user's copy of pki/, without which no backup opens after the loss of all machines. The
// cluster records a digest of the keys that were last saved, and so knows when one is new.
#pragma once

#include <string>

#include "agents/machine/session/session.h"

namespace kubus::machine {

inline constexpr const char* kKeysNotSaved = "the present keys aren't saved";
inline constexpr const char* kHowToSaveKeys =
    "run `kubus backup save-keys FOLDER`, and keep that folder off this machine and apart from "
    "the backups";

Result<bool> are_keys_saved(Session& session);
// Copies pki/ to the folder, and records that. The folder keeps the earlier keys of Secrets and of
// files that it has. kConflict: it has another cluster's keys, or other files.
Status save_keys(Session& session, const std::string& folder);
// Records that the keys are saved if the folder has all present ones, and isn't in the state
// directory. Returns whether that is so.
Result<bool> accept_saved_keys(const Layout& layout, const std::string& folder);
Status forget_saved_keys(const Layout& layout);

// Returns the absolute path of the copy: the folder, or pki/ in it. kNotFound: it has no keys.
Result<std::string> find_saved_keys(const std::string& folder);
// Copies all files from one such folder to another.
Status copy_keys(const std::string& from, const std::string& to);
// Adds only the keys of Secrets and of files that `to` lacks, behind its own.
Status add_earlier_keys(const std::string& from, const std::string& to);

}  // namespace kubus::machine
