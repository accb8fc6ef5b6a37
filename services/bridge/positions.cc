#include "services/bridge/positions.h"

#include <unistd.h>

#include <boost/json.hpp>
#include <filesystem>
#include <memory>

#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"

namespace kubus::bridge {
namespace {

namespace json = boost::json;

Status replace(const std::string& directory, const std::string& path, const std::string& text) {
  Status written = write_atomically(path, text, {.mode = 0644, .sync = true});
  return written ? sync_directory(directory) : Error(Code::kUnavailable, written.error().message);
}

}  // namespace

FilePositions::FilePositions(bus::Workers& workers, std::string directory, std::string cluster)
    : workers_(workers), directory_(std::move(directory)), cluster_(std::move(cluster)) {}

std::string FilePositions::path(const std::string& route) const {
  return directory_ + "/" + route + ".position";
}

Result<std::optional<Revision>> FilePositions::read(const std::string& route) {
  std::error_code code;
  std::filesystem::create_directories(directory_, code);
  if (code) return Error(Code::kUnavailable, "making " + directory_ + ": " + code.message());
  auto text = kubus::read_file(path(route));
  if (!text && !std::filesystem::exists(path(route), code)) return std::optional<Revision>();
  boost::system::error_code bad;
  json::value v = json::parse(text ? *text : std::string(), bad);
  const json::value* revision = JsonFields(v).find("revision");
  const json::value* cluster = JsonFields(v).find("cluster");
  if (bad || !revision || !cluster || !cluster->is_string() ||
      !(revision->is_int64() || revision->is_uint64()))
    return Error(Code::kBadRequest,
                 path(route) + " is no position; remove it to begin where the route's `from` says");
  if (cluster->as_string() != cluster_)
    return Error(Code::kConflict, path(route) + " is a position in cluster " +
                                      std::string(cluster->as_string()) + ", not in " + cluster_);
  return std::optional(Revision(revision->to_number<uint64_t>()));
}

void FilePositions::keep(const std::string& route, Revision position,
                         std::function<void(Status)> done) {
  auto result = std::make_shared<Status>();
  json::object o{{"cluster", cluster_}, {"revision", position.value()}};
  workers_.run(
      "positions",
      [=, directory = directory_, path = path(route), text = json::serialize(o) + "\n"] {
        *result = replace(directory, path, text);
      },
      [result, done = std::move(done)] { done(std::move(*result)); });
}

}  // namespace kubus::bridge
