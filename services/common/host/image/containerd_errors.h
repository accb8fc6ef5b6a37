// The errors that containerd, with its ctr, runc and crun, distinguishes only by their words.
#pragma once

#include <algorithm>
#include <span>

#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"

namespace kubus::containerd_error {

inline constexpr const char* kStarting[] = {"server is not initialized yet"};
inline constexpr const char* kImageMissing[] = {"not found"};
inline constexpr const char* kArchiveDamaged[] = {"unexpected eof", "content digest"};
inline constexpr const char* kUserMissing[] = {"no users found"};
inline constexpr const char* kPullDenied[] = {
    "forbidden", "unauthorized", "authorization", "insufficient_scope", "denied", "no basic auth"};
inline constexpr const char* kRegistryUntrusted[] = {"x509:"};
inline constexpr const char* kRegistryUnreachable[] = {"dial tcp", "refused", "no such host",
                                                       "timeout"};
inline constexpr const char* kMemoryTooLow[] = {
    "unable to set memory limit", "memory limit too low", "memory limit could be too low"};
inline constexpr const char* kProgramMissing[] = {"no such file or directory",
                                                  "executable file not found"};
inline constexpr const char* kExec[] = {"exec:", "executable file", "open executable"};
// crun's wordings. runc reports kExec with kNoPermission.
inline constexpr const char* kNotExecutable[] = {"open executable", "it is not executable",
                                                 "is not a regular file"};
inline constexpr const char* kNoPermission[] = {"permission denied"};
inline constexpr const char* kForwarding[] = {"error forwarding port"};
inline constexpr const char* kConnectionEnded[] = {"connection refused", "connection reset by peer",
                                                   "broken pipe"};

// Returns the message without the names of images, hosts and files. Users choose those, and they
// can contain any of the wordings.
inline std::string without_names(std::string_view message) {
  std::string out;
  for (std::string_view word : split_text(message, ' ')) {
    if (trimmed(word, ".").find_first_of("./") == std::string_view::npos) out.append(word) += ' ';
  }
  return out;
}

// Returns whether the message has one of the error's wordings, in upper or lower case.
inline bool matches(std::string_view message, std::span<const char* const> error) {
  std::string lower = to_lower(message);
  return std::ranges::any_of(error, [&](const char* words) { return has_phrase(lower, words); });
}

}  // namespace kubus::containerd_error
