#include "tests/sim/pools/application.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::sim::pools {

namespace json = boost::json;

json::value manifest_of(const Claim& claim) {
  const json::object requests{{"storage", fmt::format("{}Mi", claim.mib)}};
  return json::object{{"metadata", json::object{{"name", claim.name}}},
                      {"spec", json::object{{"storageClassName", storage::kSnapshotClass},
                                            {"accessModes", json::array{"ReadWriteOnce"}},
                                            {"resources", json::object{{"requests", requests}}}}}};
}

json::value manifest_of(const Application& application, const std::string& mark) {
  json::array volumes, mounts;
  for (const Claim& claim : application.claims) {
    volumes.push_back(json::object{
        {"name", claim.name}, {"persistentVolumeClaim", json::object{{"claimName", claim.name}}}});
    mounts.push_back(json::object{{"name", claim.name}, {"mountPath", "/" + claim.name}});
  }
  const json::object labels{{"app", application.name}};
  const json::object container{
      {"name", application.name}, {"image", "web:1"}, {"volumeMounts", mounts}};
  const json::object pod{
      {"metadata", json::object{{"labels", labels}, {"annotations", json::object{{mark, "yes"}}}}},
      {"spec", json::object{{"automountServiceAccountToken", false},
                            {"containers", json::array{container}},
                            {"volumes", volumes}}}};
  return json::object{{"apiVersion", "apps/v1"},
                      {"kind", "Deployment"},
                      {"metadata", json::object{{"name", application.name}}},
                      {"spec", json::object{{"strategy", json::object{{"type", "Recreate"}}},
                                            {"selector", json::object{{"matchLabels", labels}}},
                                            {"template", pod}}}};
}

Ledger read_ledger(const std::string& subvolume) {
  Ledger out;
  for (const std::string& line : read_lines(subvolume + "/ledger")) out.insert(std::stoi(line));
  return out;
}

std::string path_of_part(const std::string& subvolume, int part) {
  return fmt::format("{}/part-{}", subvolume, part);
}

Status write_files(const std::string& subvolume, int parts, int64_t part_bytes,
                   const Ledger& ledger) {
  const std::string content(part_bytes, static_cast<char>('a' + *ledger.rbegin() % 26));
  for (int part = 0; part < parts; ++part) {
    const int fd =
        ::open(path_of_part(subvolume, part).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, kSecretMode);
    Status status;
    if (fd < 0 || !write_all(fd, content) || ::fsync(fd) != 0)
      status = errno_error(fmt::format("part {} of {}", part + 1, parts));
    if (fd >= 0) ::close(fd);
    if (!status) return status;
  }
  return write_in_place(subvolume + "/ledger", fmt::format("{}\n", fmt::join(ledger, "\n")),
                        {.sync = true});
}

}  // namespace kubus::sim::pools
