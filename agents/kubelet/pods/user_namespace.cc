#include "agents/kubelet/pods/user_namespace.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <utility>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/containerd_errors.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kRootIdFile = "/root-id";

std::string claim_path(const IdPool& pool, uint32_t root_id) {
  return fmt::format("{}/{}", pool.claims, root_id);
}

bool is_claimed_by(const std::string& claim, const std::string& pod_dir) {
  std::error_code code;
  return std::filesystem::read_symlink(claim, code) == pod_dir;
}

// Returns the first ID and the end of each line "NAME:FIRST:COUNT".
std::vector<std::pair<uint64_t, uint64_t>> delegated_ids(const IdPool& pool) {
  std::vector<std::pair<uint64_t, uint64_t>> out;
  for (const std::string& file : pool.delegations) {
    for (const std::string& line : read_lines(file)) {
      std::vector<std::string_view> parts = split_text(trimmed(line), ':');
      if (parts.size() != 3) continue;
      uint64_t first = parse_integer<uint32_t>(parts[1]).value_or(0);
      out.emplace_back(first, first + parse_integer<uint32_t>(parts[2]).value_or(0));
    }
  }
  return out;
}

}  // namespace

bool has_own_users(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return spec != nullptr && !spec->host_users().value_or(true);
}

Status check_user_namespaces(const std::vector<RuntimeHandler>& handlers, const std::string& name) {
  auto found = std::ranges::find(handlers, name, &RuntimeHandler::name);
  if (found != handlers.end() && found->user_namespaces) return {};
  return Error(
      Code::kInvalid,
      fmt::format(
          "hostUsers: false needs user namespaces, which {} lacks; use a node with "
          "containerd 2 and runc 1.2 or later, as in Kubus' release archive",
          name.empty() ? "this node's runtime" : fmt::format("the runtime handler \"{}\"", name)));
}

std::string with_path_advice(const std::string& message) {
  if (!containerd_error::matches(message, containerd_error::kNoPermission)) return message;
  return message +
         "; with hostUsers: false, all users must be able to enter the directories above the "
         "runtime's state. For Kubus' own containerd, run `kubus down` and `kubus up` once";
}

Result<uint32_t> claim_ids(const std::string& pod_dir, const IdPool& pool) {
  if (Status s = make_directories(pool.claims, 0700); !s) return s.error();
  auto delegated = delegated_ids(pool);
  // Without an earlier range, the search starts anywhere: new Pods then rarely get the IDs of one
  // that has just ended, or of a kubelet that has another /run.
  auto earlier = ids_of(pod_dir);
  size_t start = earlier ? (*earlier - pool.first) / kIdsPerPod : std::hash<std::string>()(pod_dir);
  for (uint32_t i = 0; i < pool.ranges; ++i) {
    auto id =
        static_cast<uint32_t>(pool.first + (start % pool.ranges + i) % pool.ranges * kIdsPerPod);
    auto overlaps = [id](const auto& ids) {
      return ids.first < id + kIdsPerPod && id < ids.second;
    };
    if (std::ranges::any_of(delegated, overlaps)) continue;
    std::string claim = claim_path(pool, id);
    if (::symlink(pod_dir.c_str(), claim.c_str()) != 0) {
      if (errno != EEXIST) return errno_error("can't create " + claim);
      if (!is_claimed_by(claim, pod_dir)) continue;
    }
    if (earlier && *earlier != id) release_ids(pod_dir, pool);
    if (Status s = write_atomically(pod_dir + kRootIdFile, std::to_string(id)); !s) {
      ::unlink(claim.c_str());
      return s.error();
    }
    return id;
  }
  return Error(
      Code::kUnavailable,
      fmt::format("hostUsers: false needs IDs of its own, but the {} ranges from {} on are "
                  "claimed in {} or delegated in /etc/subuid or /etc/subgid",
                  pool.ranges, pool.first, pool.claims));
}

Result<uint32_t> ids_of(const std::string& pod_dir) {
  uint32_t id = parse_integer<uint32_t>(read_or_empty(pod_dir + kRootIdFile)).value_or(0);
  if (id != 0) return id;
  return Error(Code::kInternal, "the IDs of the Pod's user namespace are missing in " + pod_dir +
                                    kRootIdFile + "; delete the Pod");
}

void release_ids(const std::string& pod_dir, const IdPool& pool) {
  auto id = ids_of(pod_dir);
  if (id && is_claimed_by(claim_path(pool, *id), pod_dir)) ::unlink(claim_path(pool, *id).c_str());
}

}  // namespace kubus::kubelet
