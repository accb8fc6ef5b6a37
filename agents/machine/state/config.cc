#include "agents/machine/state/config.h"

#include <boost/json.hpp>

#include "agents/machine/state/settings.h"
#include "services/common/host/os/file_lock.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

// Earlier releases keep these settings in files of their own, and need them from a token. The files
// are still written for those releases, and read where config.json lacks the key.
struct FormerPlace {
  std::string_view key, file, former_key;
};
constexpr const char* kFormerFiles[] = {"cloud.json", "keep.json"};
constexpr FormerPlace kFormerPlaces[] = {{"loadBalancerRange", "cloud.json", "loadBalancerRange"},
                                         {"cloudProvider", "cloud.json", "provider"},
                                         {"keepHours", "keep.json", "hours"},
                                         {"keepRevisions", "keep.json", "revisions"},
                                         {"keepMiB", "keep.json", "mib"},
                                         {"keepKinds", "keep.json", "kinds"}};

std::string former_file(std::string_view file, const boost::json::object& settings) {
  boost::json::object out;
  for (const FormerPlace& place : kFormerPlaces) {
    const boost::json::value* value = settings.if_contains(place.key);
    if (place.file == file && value != nullptr && *value != boost::json::object())
      out[place.former_key] = *value;
  }
  return boost::json::serialize(out) + "\n";
}

// `former_file`: the name of such a file; "": the file has the keys of config.json.
Status take_file(const std::string& path, std::string_view former_file, ClusterConfig* config) {
  auto text = read_file(path);
  if (!text) return text.error();
  boost::system::error_code code;
  boost::json::value v = boost::json::parse(*text, code);
  if (code || !v.is_object()) return Error(Code::kBadRequest, path + ": isn't a JSON object");
  boost::json::object renamed;
  for (const FormerPlace& place : kFormerPlaces) {
    const boost::json::value* value = v.get_object().if_contains(place.former_key);
    if (place.file == former_file && value != nullptr) renamed[place.key] = *value;
  }
  // Every release has written these; defaults in their place would be another cluster.
  for (const char* key : {"name", "busPort", "apiPort", "podCIDR", "serviceCIDR", "node"}) {
    if (former_file.empty() && !v.get_object().contains(key))
      return Error(Code::kBadRequest, path + ": " + key + " is missing");
  }
  Status s = take_settings(former_file.empty() ? v.get_object() : renamed, config);
  return s ? s : Error(Code::kBadRequest, path + ": " + s.error().message);
}

Status write_config_files(const Layout& layout, const ClusterConfig& config) {
  std::map<std::string, std::string> files = config_files(config);
  for (const char* file : kFormerFiles) {
    if (Status s = write_file(layout.dir + "/" + file, files[file]); !s) return s;
  }
  return write_file(layout.config(), files["config.json"]);
}

}  // namespace

bool connects_machines(const ClusterConfig& config) {
  bool others = config.joined() || config.nodes_port != 0 || config.wireguard_port != 0;
  return !config.node.empty() && config.network != "none" && others;
}

Result<ClusterConfig> read_config(const Layout& layout) {
  if (!exists(layout.config())) {
    return Error(Code::kNotFound,
                 "there is no cluster in " + layout.dir + "; `kubus up` creates one");
  }
  ClusterConfig config;
  // After a crash, the former files could have a value whose trial config.json doesn't record.
  if (take_file(layout.config(), "", &config) && config.follows_store) return config;
  for (const char* file : kFormerFiles) {
    std::string path = layout.dir + "/" + file;
    if (Status s = exists(path) ? take_file(path, file, &config) : Status(); !s) return s.error();
  }
  if (Status s = take_file(layout.config(), "", &config); !s) return s.error();
  return config;
}

std::map<std::string, std::string> config_files(const ClusterConfig& config) {
  boost::json::object settings = settings_as_json(config);
  std::map<std::string, std::string> out{{"config.json", boost::json::serialize(settings) + "\n"}};
  for (const char* file : kFormerFiles) out[file] = former_file(file, settings);
  return out;
}

Status write_config(const Layout& layout, const ClusterConfig& config) {
  FileLock lock;
  lock.take(layout.run(), O_RDONLY);  // without that folder, no other writer runs
  return write_config_files(layout, config);
}

Status replace_config(const Layout& layout, const ClusterConfig& before,
                      const ClusterConfig& after) {
  FileLock lock;
  if (!lock.take(layout.run(), O_RDONLY)) return errno_error("cannot lock " + layout.run());
  auto present = read_config(layout);
  if (!present) return present.error();
  if (*present != before) return Error(Code::kConflict, layout.config() + " has just changed");
  return write_config_files(layout, after);
}

// With default values for all newer settings, this is the text of earlier releases.
std::string comparable_settings(const ClusterConfig& config) {
  boost::json::object settings = settings_as_json(config), defaults = settings_as_json({});
  std::string former, out;
  for (const char* file : kFormerFiles) former += former_file(file, settings);
  for (const FormerPlace& place : kFormerPlaces) settings[place.key] = defaults[place.key];
  for (const Setting* s : changeable_settings(true)) {
    const boost::json::value& value = settings[s->key];
    if (value == defaults[s->key]) continue;
    out += s->key + (value == true ? "" : boost::json::serialize(value)) + "\n";
  }
  return out + former;
}

}  // namespace kubus::machine
