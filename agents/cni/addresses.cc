#include "agents/cni/addresses.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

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

}  // namespace

Result<ip::Address> reserve_address(const std::string& folder, const ip::Range& subnet,
                                    const AddressOwner& owner) {
  FileLock lock;
  if (Status s = lock_folder(folder, &lock); !s) return s.error();
  const ip::Range usable{subnet.first + 2, subnet.last - 1};
  const std::string last_file = folder + "/last_reserved_ip.0";
  ip::Address at = ip::parse_address(read_or_empty(last_file)).value_or(usable.last);
  for (ip::Number left = usable.last.number - usable.first.number + 1; left > 0; --left) {
    at = usable.contains(at + 1) ? at + 1 : usable.first;
    std::string name = ip::text_of(at), path = std::filesystem::path(folder) / name;
    if (exists(path)) continue;
    if (Status s = write_in_place(path, record_of(owner), {.mode = kSecretMode}); !s) {
      ::unlink(path.c_str());  // nobody could release a file without its owner
      return s.error();
    }
    (void)write_in_place(last_file, name, {.mode = kSecretMode});  // only the order depends on it
    return at;
  }
  return Error(Code::kUnavailable, "all addresses of " + ip::cidr_of(subnet) + " are in use");
}

Status release_addresses(const std::string& folder, const AddressOwner& owner) {
  FileLock lock;
  if (Status s = lock_folder(folder, &lock); !s) return s;
  std::error_code code;
  for (const auto& entry : std::filesystem::directory_iterator(folder, code)) {
    if (read_or_empty(entry.path()) == record_of(owner) && ::unlink(entry.path().c_str()) != 0)
      return errno_error("can't remove " + entry.path().string());
  }
  if (code) return Error(Code::kInternal, "can't read " + folder + ": " + code.message());
  return {};
}

}  // namespace kubus::cni
