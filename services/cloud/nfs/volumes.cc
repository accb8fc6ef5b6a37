#include "services/cloud/nfs/volumes.h"

#include <filesystem>

#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/cloud/nfs/client.h"
#include "services/common/kinds/storage/provisioning.h"

namespace kubus::cloud {
namespace {

namespace fs = std::filesystem;

Result<NfsExport> export_of(const Object& storage_class) {
  auto invalid = [&](const std::string& what) {
    return Error(Code::kInvalid,
                 "StorageClass " + std::string(storage_class.name()) + ": parameters." + what);
  };
  const auto* c = storage_class.as<storage::v1::StorageClass>();
  NfsExport out{.mount_options = strings_of(c->mount_options())};
  if (c->parameters()) {
    for (const auto* e : *c->parameters()) {
      std::string key = string_of(e->key());
      if (key != "server" && key != "path")
        return invalid(key + " is unknown; there are server and path");
      (key == "server" ? out.server : out.path) = string_of(e->value());
    }
  }
  if (out.server.empty() || out.server.find_first_of(":/ ") != std::string::npos)
    return invalid("server must be a host name or an IPv4 address; a port belongs in mountOptions");
  if (!out.path.starts_with('/')) return invalid("path must be the absolute path of an export");
  out.path = (fs::path(out.path) / "").lexically_normal().parent_path();
  return out;
}

}  // namespace

void NfsVolumes::create(const Object& claim, const Object& storage_class, Created done) {
  auto place = export_of(storage_class);
  if (!place) return done(place.error());
  std::string name = storage::new_volume_name(claim);
  boost::json::object source{{"server", place->server},
                             {"path", (fs::path(place->path) / name).string()}};
  run(
      "nfs-create", [place = *place, name] { return create_nfs_directory(place, name); },
      [source, done = std::move(done)](const Status& s) {
        if (!s) return done(s.error());
        done(boost::json::object{{"nfs", source}});
      });
}

void NfsVolumes::remove(const Object& volume, std::function<void(Status)> done) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  std::string name(volume.name());
  fs::path path = spec && spec->nfs() ? string_of(spec->nfs()->path()) : "";
  // A copy of a volume's manifest must not delete other data.
  if (path.filename() != name)
    return done(
        Error(Code::kInvalid, "spec.nfs.path doesn't end with the volume's name; its data stays"));
  NfsExport place{string_of(spec->nfs()->server()), path.parent_path(),
                  strings_of(spec->mount_options())};
  run(
      "nfs-delete", [place, name] { return delete_nfs_directory(place, name); }, std::move(done));
}

void NfsVolumes::run(const char* lane, std::function<Status()> job,
                     std::function<void(Status)> done) {
  auto result = std::make_shared<Status>();
  workers_.run(
      lane, [result, job = std::move(job)] { *result = job(); },
      lifetime_.bind([result, done = std::move(done)] { done(*result); }));
}

}  // namespace kubus::cloud
