#include "agents/cni/addresses.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <set>

#include "services/common/host/os/file_lock.h"
#include "services/common/host/os/files.h"

namespace kubus::cni {
namespace {

// The content of an address's file.
std::string record_of(const AddressOwner& owner) {
  return owner.sandbox + "\r\n" + owner.interface;
}

Status lock_folder(const std::string& folder, FileLock* lock) {
  if (Status s = make_directories(folder); !s) return s;
  if (lock->take(folder + "/lock", O_RDONLY | O_CREAT)) return {};
  return errno_error("can't lock " + folder);
}

std::string file_of(const std::string& folder, const ip::Address& address) {
  return folder + "/" + ip::text_of(address);
}

Status remove_files(const std::string& folder,
                    const std::function<bool(const std::filesystem::path&)>& chosen) {
  std::error_code code;
  for (const auto& entry : std::filesystem::directory_iterator(folder, code)) {
    if (chosen(entry.path()) && ::unlink(entry.path().c_str()) != 0)
      return errno_error("can't remove " + entry.path().string());
  }
  if (code) return Error(Code::kInternal, "can't read " + folder + ": " + code.message());
  return {};
}

// `index`: of the subnet in the configuration.
Result<ip::Address> choose_address(const std::string& folder, const ip::Range& subnet, size_t index,
                                   const std::string& pod,
                                   const pod_network::AddressedPods& recorded) {
  const ip::Range usable{subnet.first + 2, subnet.last - 1};
  // Only the order depends on this file.
  const std::string last_file = folder + "/last_reserved_ip." + std::to_string(index);
  const std::optional<ip::Address> last = ip::parse_address(read_or_empty(last_file));
  auto go_on_after = [&](const ip::Address& address) {
    (void)write_in_place(last_file, ip::text_of(address), {.mode = kSecretMode});
  };
  std::set<ip::Address> promised;
  for (const auto& [uid, record] : recorded) {
    for (const ip::Address& address : record.addresses) {
      promised.insert(address);
      if (uid != pod || !usable.contains(address) || exists(file_of(folder, address))) continue;
      // A boot can lose the file. The next Pods would then get the addresses that were just freed.
      if (!last || *last < address) go_on_after(address);
      return address;
    }
  }
  ip::Address at = last.value_or(usable.last);
  for (ip::Number left = usable.last.number - usable.first.number + 1; left > 0; --left) {
    at = usable.contains(at + 1) ? at + 1 : usable.first;
    if (promised.contains(at) || exists(file_of(folder, at))) continue;
    go_on_after(at);
    return at;
  }
  return Error(Code::kUnavailable, "all addresses of " + ip::cidr_of(subnet) + " are in use");
}

}  // namespace

Result<std::vector<ip::Address>> reserve_addresses(const std::string& folder,
                                                   const std::vector<ip::Range>& subnets,
                                                   const AddressOwner& owner,
                                                   const pod_network::AddressedPods& recorded) {
  FileLock lock;
  if (Status s = lock_folder(folder, &lock); !s) return s.error();
  std::vector<ip::Address> out;
  for (const ip::Range& subnet : subnets) {
    auto address = choose_address(folder, subnet, out.size(), owner.pod, recorded);
    if (!address) return address.error();
    out.push_back(*address);
  }
  for (const ip::Address& address : out) {
    Status s = write_in_place(file_of(folder, address), record_of(owner), {.mode = kSecretMode});
    if (s) continue;
    // Nobody could release a file without its owner.
    for (const ip::Address& each : out) ::unlink(file_of(folder, each).c_str());
    return s.error();
  }
  return out;
}

Status release_addresses(const std::string& folder, const AddressOwner& owner) {
  FileLock lock;
  if (Status s = lock_folder(folder, &lock); !s) return s;
  return remove_files(folder,
                      [&](const auto& file) { return read_or_empty(file) == record_of(owner); });
}

Status release_all_addresses(const std::string& folder, const std::function<bool()>& unused) {
  FileLock lock;
  if (Status s = lock_folder(folder, &lock); !s) return s;
  if (!unused()) return {};
  return remove_files(folder, [](const auto& file) {
    return ip::parse_address(file.filename().string()).has_value();
  });
}

}  // namespace kubus::cni
