#include "agents/kubelet/csi/records.h"

#include <fmt/format.h>
#include <unistd.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <filesystem>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

CsiVolume volume_in_record(const json::value& record) {
  CsiVolume out;
  out.handle = {string_in(record, "driver"), string_in(record, "handle")};
  out.staging = string_in(record, "staging");
  out.attached = flag_in(record, "attached");
  out.may_be_staged = flag_in(record, "staged");
  out.bytes = number_in(record, "bytes");
  for (const auto& [target, from] : object_in(record, "uses")) {
    CsiUse& use = out.uses[target];
    use.uid = string_in(from, "pod");
    use.name = string_in(from, "name");
    use.claim = string_in(from, "claim");
    use.volume = string_in(from, "volume");
    use.may_be_published = flag_in(from, "published");
    use.mount_point = flag_in(from, "mounted");
  }
  return out;
}

}  // namespace

Status save_record(const std::string& state_dir, const CsiVolume& volume) {
  std::string dir = state_dir + "/csi";
  std::string path =
      fmt::format("{}/{}.json", dir, storage::csi_digest(storage::attachment_id(volume.handle)));
  if (volume.uses.empty()) {
    ::unlink(path.c_str());
    return {};
  }
  json::object record{{"driver", volume.handle.driver}, {"handle", volume.handle.handle},
                      {"staging", volume.staging},      {"attached", volume.attached},
                      {"staged", volume.may_be_staged}, {"bytes", volume.bytes}};
  for (const auto& [target, use] : volume.uses) {
    make_object(record, "uses")[target] = {{"pod", use.uid},
                                           {"name", use.name},
                                           {"claim", use.claim},
                                           {"volume", use.volume},
                                           {"published", use.may_be_published},
                                           {"mounted", use.mount_point}};
  }
  std::string text = json::serialize(record);
  if (read_or_empty(path) == text) return {};
  if (Status s = make_durable_directory(dir); !s) return s;
  if (Status s = write_file(path, text, kSecretMode); !s) return s;
  return sync_directory(dir);
}

std::vector<CsiVolume> read_records(const std::string& state_dir, bus::Log& log) {
  std::vector<CsiVolume> out;
  std::error_code code;
  for (const auto& entry : std::filesystem::directory_iterator(state_dir + "/csi", code)) {
    if (entry.path().extension() != ".json") continue;
    boost::system::error_code invalid;
    CsiVolume volume = volume_in_record(json::parse(read_or_empty(entry.path()), invalid));
    if (volume.handle && !volume.uses.empty()) {
      out.push_back(std::move(volume));
    } else {
      log.warn(fmt::format("ignoring the damaged file {}", entry.path().string()));
    }
  }
  return out;
}

}  // namespace kubus::kubelet
