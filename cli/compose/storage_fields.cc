// Volumes, configs and secrets: of the project, and their places in containers.
#include <sys/stat.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <filesystem>

#include "cli/compose/mounts.h"
#include "cli/compose/values.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

constexpr int kFileMode = 0444, kMaxFileMode = 0777;
constexpr size_t kMaxFileBytes = 1 << 20;

json::object memory_volume(const std::string& size) {
  json::object volume{{"medium", "Memory"}};
  if (!size.empty()) volume["sizeLimit"] = size;
  return {{"emptyDir", std::move(volume)}};
}

json::object node_path(const std::string& path, const char* type) {
  return {{"hostPath", json::object{{"path", path}, {"type", type}}}};
}

void add_path(Service& s, const Node& at, std::string_view given) {
  std::string path = s.project.path_of(given);
  // ${PWD}/data is as relative as ./data.
  bool relative = !given.starts_with('/') || (path + "/").starts_with(s.project.directory + "/");
  s.paths.push_back({at.place(), path, relative});
}

void add_bind(Service& s, const Node& v, const Mount& m) {
  if (m.source.empty()) return s.report.error(v, "a volume of type bind needs `source`");
  std::string path = s.project.path_of(m.source);
  struct stat file {};
  bool found = ::stat(path.c_str(), &file) == 0;
  if (path.ends_with("/docker.sock")) {
    s.report.note(v, "Docker's socket doesn't show or control the containers of Kubus" +
                         std::string(found ? "" : "; it doesn't exist here, and isn't mounted"));
    // A directory in its place would keep Docker from starting.
    if (!found) return;
  }
  add_path(s, v, m.source);
  if (s.paths.back().relative && should_send_files(s, m)) {
    Status sent = send_files(s, v, m);
    if (sent) return s.paths.pop_back();
    s.paths.back().advice = sent.error().message;
  }
  s.writes |= !m.read_only;
  const Node* create = member(v.find("bind"), "create_host_path");
  const char* folder = create == nullptr || is_true(create) ? "DirectoryOrCreate" : "Directory";
  mount(s, v, "", node_path(path, found && !S_ISDIR(file.st_mode) ? "" : folder), m);
}

// Returns the name that the definition of a volume, config or secret gives its object.
std::string defined_name(const Node& definition, std::string_view key) {
  const Node* external = definition.find("external");
  std::string_view given = definition.text_of("name");
  if (given.empty() && external != nullptr) given = external->text_of("name");
  return object_name(given.empty() ? key : given);
}

// ---- driver_opts ----

// `device` is [SERVER]:PATH.
json::object nfs_volume(const Node& options, Report* report) {
  std::string device(options.text_of("device"));
  size_t colon = device.find(":/");
  json::object nfs{{"server", colon == std::string::npos ? "" : device.substr(0, colon)},
                   {"path", device.substr(colon == std::string::npos ? 0 : colon + 1)}};
  for (const std::string& option : split(std::string(options.text_of("o")), ',')) {
    std::string name = option.substr(0, option.find('='));
    if (name == "addr") {
      nfs["server"] = option.substr(std::min(option.size(), name.size() + 1));
    } else if (name == "ro") {
      nfs["readOnly"] = true;
    } else if (name == "port" || name == "mountport" || name == "sec" || name == "xprtsec") {
      report->error(options, "the NFS option " + name +
                                 " needs a PersistentVolume with mountOptions; "
                                 "name its claim as an external volume");
    } else if (name != "rw" && !name.empty()) {
      report->note(options, "the NFS option " + name + " has no effect");
    }
  }
  if (nfs["server"].as_string().empty() || !nfs["path"].as_string().starts_with('/'))
    report->error(options, "an NFS volume needs `o: addr=SERVER` and `device: \":/PATH\"`");
  return {{"nfs", std::move(nfs)}};
}

// Returns the source of a volume that is no claim.
json::object driver_volume(const Project& project, const Node& options, Report* report) {
  std::string_view type = options.text_of("type"), device = options.text_of("device");
  std::string flags = "," + std::string(options.text_of("o")) + ",";
  if (type == "nfs" || type == "nfs4") return nfs_volume(options, report);
  bool bind =
      flags.find(",bind,") != std::string::npos || flags.find(",rbind,") != std::string::npos;
  if (!bind || device.empty())
    report->error(options,
                  "driver_opts can name a folder (`o: bind` and `device`), an NFS export or a "
                  "`size`; mount anything else on the node, and bind its folder");
  return node_path(project.path_of(device), "Directory");
}

void add_named_volume(Service& s, const Node& v, Mount m) {
  const Node* definition = member(s.project.root.find("volumes"), m.source);
  if (definition == nullptr)
    return s.report.error(v, "the volume " + m.source + " isn't listed in `volumes`");
  std::string name = claim_name(s.project, *definition, m.source);
  json::object volume{{"persistentVolumeClaim", json::object{{"claimName", name}}}};
  if (!is_claim(*definition)) {
    const Node& options = *definition->find("driver_opts");
    Report ignored;  // storage_objects() reports each definition once
    volume = driver_volume(s.project, options, &ignored);
    if (volume.contains("hostPath")) add_path(s, v, options.text_of("device"));
    m.read_only |=
        ("," + std::string(options.text_of("o")) + ",").find(",ro,") != std::string::npos;
    m.copy &= !m.read_only;
  }
  name = mount(s, v, name, std::move(volume), m);
  if (m.copy) s.annotate(containers::kFillFromImage, name);
}

// ---- the fields ----

void add_mount(Service& s, const Node& v, const Mount& m) {
  s.writes |= !m.read_only && !m.source.empty() && m.type != "bind";
  if (m.type == "tmpfs") {
    mount(s, v, "", memory_volume(m.size), m);
  } else if (m.type == "bind") {
    add_bind(s, v, m);
  } else if (m.type != "volume") {
    s.report.error(v, "`type` must be volume, bind or tmpfs, not \"" + m.type + "\"");
  } else if (m.source.empty()) {
    add_unnamed_volume(s, v, m);
  } else {
    add_named_volume(s, v, m);
  }
}

void set_volumes(Service& s, const Node& v) {
  for (const auto& [entry, m] : read_mounts(&v, &s.report)) add_mount(s, *entry, m);
}

// PATH[:OPTIONS], with size=… among the options.
void set_tmpfs(Service& s, const Node& v) {
  for (const std::string& text : texts_of(v)) {
    Mount m;
    m.target = text.substr(0, text.find(':'));
    size_t size = text.find("size=");
    if (size != std::string::npos) {
      Node number = v;
      number.text = text.substr(size + 5, text.find(',', size) - size - 5);
      m.size = bytes_of(number, &s.report).value_or("");
    }
    mount(s, v, "", memory_volume(m.size), m);
  }
}

void set_shm_size(Service& s, const Node& v) {
  Mount m;
  m.target = "/dev/shm";
  auto size = bytes_of(v, &s.report);
  if (size && !is_mounted(s, m.target)) mount(s, v, "shm", memory_volume(*size), m);
}

// SOURCE[:TARGET][:PERMISSIONS]
void set_devices(Service& s, const Node& v) {
  for (const Node& entry : v.items) {
    std::vector<std::string> parts = split(entry.text, ':');
    if (entry.is_map())
      parts = {std::string(entry.text_of("source")), std::string(entry.text_of("target")),
               std::string(entry.text_of("permissions"))};
    if (parts.size() == 2 && !parts[1].starts_with('/')) parts.insert(parts.begin() + 1, "");
    parts.resize(3);
    if (!parts[0].starts_with('/')) {
      s.report.error(entry, "expected the path of a device, not \"" + parts[0] + "\"");
      continue;
    }
    Mount m;
    m.target = parts[1].empty() ? parts[0] : parts[1];
    m.read_only = !parts[2].empty() && parts[2].find('w') == std::string::npos;
    s.annotate(containers::kDeviceVolumes,
               mount(s, entry, "", node_path(normal_path(parts[0]), ""), m));
    add_path(s, entry, parts[0]);
    s.writes = true;
  }
}

// ---- configs and secrets ----

struct FileKind {
  const char *list, *prefix, *folder;  // "configs", "config-", "/"
};
constexpr FileKind kConfigs{"configs", "config-", "/"};
constexpr FileKind kSecrets{"secrets", "secret-", "/run/secrets/"};

std::string file_object_name(const FileKind& kind, const Node* definition, std::string_view name) {
  if (is_external(*definition)) return defined_name(*definition, name);
  return kind.prefix + object_name(name);
}

// Octal, but a number without quotes and a leading 0 is decimal.
int mode_of(const Node& entry, Report* report) {
  const Node* mode = entry.find("mode");
  if (mode == nullptr) return kFileMode;
  Report ignored;
  std::string text = variable_text(*mode, &ignored);
  char* end = nullptr;
  long number = std::strtol(text.c_str(), &end, mode->plain ? 10 : 8);
  if (text.empty() || *end != '\0' || number < 0 || number > kMaxFileMode)
    report->error(*mode, "expected a mode such as 0440, not \"" + mode->text + "\"");
  return static_cast<int>(number);
}

void set_files(Service& s, const Node& v, const FileKind& kind) {
  const Node* all = s.project.root.find(kind.list);
  for (const Node& entry : v.items) {
    std::string source(entry.is_map() ? entry.text_of("source") : entry.text);
    const Node* definition = all == nullptr ? nullptr : all->find(source);
    if (definition == nullptr) {
      s.report.error(entry, source + " isn't listed in `" + kind.list + "`");
      continue;
    }
    std::string target(entry.text_of("target"));
    if (target.empty()) target = source;
    Mount m;
    m.target = target.starts_with("/") ? target : kind.folder + target;
    m.subpath = "content";
    m.read_only = true;
    std::string object = file_object_name(kind, definition, source);
    bool secret = kind.list == kSecrets.list;
    json::object from{{secret ? "secretName" : "name", object},
                      {"defaultMode", mode_of(entry, &s.report)}};
    mount(s, entry, object, {{secret ? "secret" : "configMap", std::move(from)}}, m);
  }
}
void set_configs(Service& s, const Node& v) {
  set_files(s, v, kConfigs);
}
void set_secrets(Service& s, const Node& v) {
  set_files(s, v, kSecrets);
}

// ---- the project's objects ----

json::object object(const char* kind, std::string name) {
  return {
      {"apiVersion", "v1"}, {"kind", kind}, {"metadata", json::object{{"name", std::move(name)}}}};
}

std::optional<std::string> content_of(const Project& project, const Node& v, Report* report) {
  if (const Node* content = v.find("content")) return content->text;
  if (const Node* variable = v.find("environment")) {
    auto value = project.lookup()(variable->text);
    if (!value) report->error(*variable, "the variable " + variable->text + " isn't set");
    return value;
  }
  const Node* file = v.find("file");
  if (file == nullptr) {
    report->error(v, "expected `file`, `environment`, `content` or `external: true`");
    return std::nullopt;
  }
  auto text = read_start_of_file(project.path_of(file->text), kMaxFileBytes + 1);
  if (!text) report->error(*file, text.error().message);
  return text ? std::optional(*text) : std::nullopt;
}

bool is_used(const Project& project, const FileKind& kind, const std::string& name) {
  for (const auto& [service, fields] : project.services().members) {
    const Node* entries = fields.find(kind.list);
    if (entries != nullptr &&
        std::any_of(entries->items.begin(), entries->items.end(), [&](const Node& entry) {
          return entry.text == name || entry.text_of("source") == name;
        }))
      return true;
  }
  return false;
}

// Adds the object unless another definition has its name.
void add_object(json::object object, const Node& at, Report* report, json::array* out) {
  const json::string& name = object.at("metadata").at("name").as_string();
  bool taken = std::any_of(out->begin(), out->end(), [&](const json::value& other) {
    return other.at("kind") == object.at("kind") &&
           other.at("metadata").at("name").as_string() == name;
  });
  if (name.empty() || taken)
    return report->error(at, "the name becomes \"" + std::string(name) +
                                 "\", which is empty or in use; choose another");
  out->emplace_back(std::move(object));
}

void add_files(const Project& project, const FileKind& kind, Report* report, json::array* out) {
  const Node* all = project.root.find(kind.list);
  if (all == nullptr) return;
  for (const auto& [name, definition] : all->members) {
    if (is_external(definition) || !is_used(project, kind, name)) continue;
    auto content = content_of(project, definition, report);
    if (!content) continue;
    if (content->size() > kMaxFileBytes) {
      report->error(definition, name + " exceeds 1 MiB; mount it as a volume");
      continue;
    }
    bool secret = kind.list == kSecrets.list;
    json::object o =
        object(secret ? "Secret" : "ConfigMap", file_object_name(kind, &definition, name));
    if (codec::valid_utf8(*content) && content->find('\0') == std::string::npos) {
      o[secret ? "stringData" : "data"] = json::object{{"content", *content}};
    } else {
      o[secret ? "data" : "binaryData"] =
          json::object{{"content", codec::base64(as_bytes(*content))}};
    }
    add_object(std::move(o), definition, report, out);
  }
}

// Returns the value of the claim's annotation; "" if the volume gets no standby.
std::string_view wanted_standby(const Node* field, Report* report) {
  if (field == nullptr) return "";
  if (field->text == standbys::kAutomatic) return standbys::kAutomatic;
  Report ignored;
  const std::optional<bool> is_wanted = bool_of(*field, &ignored);
  if (!is_wanted) report->error(*field, "expected true, false or automatic");
  return is_wanted.value_or(false) ? "true" : "";
}

json::object named_claim(const std::string& name, const Node& definition, Report* report) {
  std::string_view class_name = definition.text_of("x-kubus-class");
  const Node* standby = definition.find("x-kubus-standby");
  const std::string_view wanted = wanted_standby(standby, report);
  const bool has_standby = !wanted.empty();
  if (has_standby && class_name == "local")
    report->error(*standby, "x-kubus-standby needs the class snapshots; remove x-kubus-class");
  if (has_standby && class_name.empty()) class_name = storage::kSnapshotClass;
  // Such a claim reserves a multiple of its size in the pool.
  std::string size = class_name == storage::kSnapshotClass ? "1Gi" : kClaimSize;
  const auto read_size = class_name == storage::kSnapshotClass ? enforced_bytes_of : bytes_of;
  for (const Node* given :
       {member(definition.find("driver_opts"), "size"), definition.find("x-kubus-size")}) {
    if (given != nullptr) size = read_size(*given, report).value_or(size);
  }
  json::object out = claim_manifest(name, size);
  if (!class_name.empty()) make_object(out, "spec")["storageClassName"] = class_name;
  if (has_standby)
    make_object(make_object(out, "metadata"), "annotations")[standbys::kWanted] = wanted;
  return out;
}

// Returns the end of the note about an unknown key: its consequence, and the key that is meant.
std::string misspelling_text(const std::string& field, const Node& value) {
  const std::string prefix = "x-kubus-";
  const std::string meant = nearest_word(field.substr(prefix.size()), {"class", "size", "standby"});
  if (meant.empty()) return "";
  const bool of_snapshots = meant == "class" && value.text == storage::kSnapshotClass;
  return ", which gets no " + (of_snapshots ? "snapshots" : meant) + " from it" +
         did_you_mean(prefix + meant);
}

// A line without effect would leave a user without the snapshots that they rely on.
void note_unused_extensions(const Node& definition, Report* report) {
  const bool gets_claim = !is_external(definition) && is_claim(definition);
  for (const auto& [field, value] : definition.members) {
    const bool is_used = gets_claim && (field == "x-kubus-class" || field == "x-kubus-size" ||
                                        field == "x-kubus-standby");
    if (!field.starts_with("x-kubus-") || is_used) continue;
    std::string text = field + " has no effect on this volume";
    if (gets_claim) text += misspelling_text(field, value);
    report->note(value, text);
  }
}

}  // namespace

bool is_external(const Node& definition) {
  const Node* external = definition.find("external");
  return external != nullptr && (external->is_map() || is_true(external));
}

bool is_claim(const Node& definition) {
  const Node* options = definition.find("driver_opts");
  return is_external(definition) || options == nullptr ||
         std::all_of(options->members.begin(), options->members.end(),
                     [](const auto& option) { return option.first == "size"; });
}

std::string claim_name(const Project& project, const Node& definition, const std::string& key) {
  auto own = project.facts.claims.find(key);
  return own == project.facts.claims.end() ? defined_name(definition, key) : own->second;
}

std::set<ObjectName> external_objects(const Project& project) {
  std::set<ObjectName> out;
  for (const auto& [list, kind] :
       {std::pair("volumes", "PersistentVolumeClaim"), std::pair("configs", "ConfigMap"),
        std::pair("secrets", "Secret")}) {
    const Node* all = project.root.find(list);
    if (all == nullptr) continue;
    for (const auto& [name, definition] : all->members) {
      if (is_external(definition)) out.emplace(kind, defined_name(definition, name));
    }
  }
  return out;
}

json::array storage_objects(const Project& project, Report* report,
                            std::set<std::string>* unclaimed) {
  json::array out;
  const Node* volumes = project.root.find("volumes");
  for (size_t i = 0; volumes != nullptr && i < volumes->members.size(); ++i) {
    const auto& [name, definition] = volumes->members[i];
    note_unused_extensions(definition, report);
    if (is_external(definition)) continue;
    if (const Node* driver = definition.find("driver")) is_one_of(*driver, {"local"}, report);
    if (!is_claim(definition)) {
      driver_volume(project, *definition.find("driver_opts"), report);
      unclaimed->insert(claim_name(project, definition, name));
      continue;
    }
    add_object(named_claim(claim_name(project, definition, name), definition, report), definition,
               report, &out);
  }
  add_files(project, kConfigs, report, &out);
  add_files(project, kSecrets, report, &out);
  return out;
}

const std::vector<Field>& storage_fields() {
  static const std::vector<Field> kFields{
      {"volumes", set_volumes},
      {kDisposableField, set_disposable},
      {kKeepField},
      {"tmpfs", set_tmpfs},
      {"shm_size", set_shm_size},
      {"configs", set_configs},
      {"secrets", set_secrets},
      {"devices", set_devices},
      {"storage_opt", nullptr, "use a volume"},
  };
  return kFields;
}

}  // namespace kubus::cli::compose
