// Volumes, configs and secrets: of the project, and their places in containers.
#include <sys/stat.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <iterator>

#include "cli/cluster/files.h"
#include "cli/compose/service.h"
#include "cli/compose/translate.h"
#include "cli/compose/values.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

constexpr const char* kClaimSize = "10Gi";
constexpr int kFileMode = 0444;

// A volume entry in its long form.
struct Mount {
  std::string type, source, target, subpath;
  bool read_only = false;
  std::string size;  // of a tmpfs
};

// SOURCE:TARGET[:MODE], TARGET. A source that begins like a path is a folder of the node.
Mount short_mount(const std::string& text) {
  Mount out;
  size_t colon = text.find(':');
  out.target = text.substr(colon == std::string::npos ? 0 : colon + 1);
  if (colon != std::string::npos) out.source = text.substr(0, colon);
  if (size_t mode = out.target.find(':'); mode != std::string::npos) {
    std::string flags = "," + out.target.substr(mode + 1) + ",";
    out.read_only = flags.find(",ro,") != std::string::npos;
    out.target.resize(mode);
  }
  bool path =
      !out.source.empty() && std::string_view("./~").find(out.source[0]) != std::string::npos;
  out.type = path ? "bind" : "volume";
  return out;
}

Mount long_mount(const Node& v, Report* report) {
  Mount out{std::string(v.text_of("type")), std::string(v.text_of("source")),
            std::string(v.text_of("target"))};
  if (const Node* on = v.find("read_only")) out.read_only = bool_of(*on, report).value_or(false);
  if (const Node* volume = v.find("volume")) out.subpath = volume->text_of("subpath");
  const Node* tmpfs = v.find("tmpfs");
  const Node* size = tmpfs == nullptr ? nullptr : tmpfs->find("size");
  if (size != nullptr) out.size = bytes_of(*size, report).value_or("");
  return out;
}

json::object memory_volume(const std::string& size) {
  json::object volume{{"medium", "Memory"}};
  if (!size.empty()) volume["sizeLimit"] = size;
  return {{"emptyDir", std::move(volume)}};
}

json::object directory_of(const Service& s, const Mount& m) {
  std::string path = s.project.path_of(m.source);
  struct stat file {};
  bool is_file = ::stat(path.c_str(), &file) == 0 && !S_ISDIR(file.st_mode);
  return {{"hostPath", json::object{{"path", path}, {"type", is_file ? "" : "DirectoryOrCreate"}}}};
}

// Adds a volume and mounts it. Several mounts may share a claim.
void mount(Service& s, std::string name, json::object volume, const Mount& m) {
  bool known = std::any_of(s.volumes.begin(), s.volumes.end(), [&](const json::value& v) {
    return v.at("name") == json::string_view(name);
  });
  volume["name"] = name;
  if (!known) s.volumes.emplace_back(std::move(volume));
  json::object place{{"name", std::move(name)}, {"mountPath", m.target}};
  if (m.read_only) place["readOnly"] = true;
  if (!m.subpath.empty()) place["subPath"] = m.subpath;
  s.mounts.emplace_back(std::move(place));
}

// `external: true`, or the older `external: {name: …}`.
bool is_external(const Node& definition) {
  const Node* external = definition.find("external");
  if (external == nullptr) return false;
  Report ignored;
  return external->is_map() || bool_of(*external, &ignored).value_or(false);
}

// Returns the name that the definition of a volume, config or secret gives its object.
std::string defined_name(const Node& definition, std::string_view key) {
  const Node* external = definition.find("external");
  std::string_view given = definition.text_of("name");
  if (given.empty() && external != nullptr) given = external->text_of("name");
  return object_name(given.empty() ? key : given);
}

void add_mount(Service& s, const Node& v) {
  Mount m = v.is_map() ? long_mount(v, &s.report) : short_mount(v.text);
  if (!m.target.starts_with("/"))
    return s.report.error(v,
                          "the path in the container must be absolute, not \"" + m.target + "\"");
  std::string own = "volume-" + std::to_string(s.mounts.size());
  s.writes |= !m.read_only && !m.source.empty();
  if (m.type == "tmpfs") {
    mount(s, own, memory_volume(m.size), m);
  } else if (m.type == "bind") {
    mount(s, own, directory_of(s, m), m);
  } else if (m.type != "volume") {
    s.report.error(v, "volumes of type \"" + m.type + "\" aren't supported");
  } else if (m.source.empty()) {
    mount(s, own, {{"emptyDir", json::object()}}, m);
  } else {
    const Node* all = s.project.root.find("volumes");
    if (all == nullptr || all->find(m.source) == nullptr)
      return s.report.error(v, "the volume " + m.source + " isn't listed in `volumes`");
    std::string claim = defined_name(*all->find(m.source), m.source);
    mount(s, claim, {{"persistentVolumeClaim", json::object{{"claimName", claim}}}}, m);
  }
}

void set_volumes(Service& s, const Node& v) {
  for (const Node& entry : v.items) add_mount(s, entry);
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
    mount(s, "volume-" + std::to_string(s.mounts.size()), memory_volume(m.size), m);
  }
}

void set_shm_size(Service& s, const Node& v) {
  Mount m;
  m.target = "/dev/shm";
  mount(s, "shm", memory_volume(bytes_of(v, &s.report).value_or("")), m);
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

int mode_of(const Node& v) {
  std::string_view text = v.text_of("mode");
  return text.empty() ? kFileMode
                      : static_cast<int>(std::strtol(std::string(text).c_str(), nullptr, 8));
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
    json::object from{{secret ? "secretName" : "name", object}, {"defaultMode", mode_of(entry)}};
    mount(s, object, {{secret ? "secret" : "configMap", std::move(from)}}, m);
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
  auto text = read_file(project.path_of(file->text));
  if (!text) report->error(*file, text.error().message);
  return text ? std::optional(*text) : std::nullopt;
}

void add_files(const Project& project, const FileKind& kind, Report* report, json::array* out) {
  const Node* all = project.root.find(kind.list);
  if (all == nullptr) return;
  for (const auto& [name, definition] : all->members) {
    if (is_external(definition)) continue;
    auto content = content_of(project, definition, report);
    if (!content) continue;
    bool secret = kind.list == kSecrets.list;
    json::object o =
        object(secret ? "Secret" : "ConfigMap", file_object_name(kind, &definition, name));
    o[secret ? "stringData" : "data"] = json::object{{"content", *content}};
    out->emplace_back(std::move(o));
  }
}

std::string claim_size(const Node& definition, Report* report) {
  const Node* options = definition.find("driver_opts");
  const Node* size = options == nullptr ? nullptr : options->find("size");
  return size == nullptr ? kClaimSize : bytes_of(*size, report).value_or(kClaimSize);
}

}  // namespace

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

json::array storage_objects(const Project& project, Report* report) {
  json::array out;
  const Node* volumes = project.root.find("volumes");
  for (size_t i = 0; volumes != nullptr && i < volumes->members.size(); ++i) {
    const auto& [name, definition] = volumes->members[i];
    if (is_external(definition)) continue;
    json::object claim = object("PersistentVolumeClaim", defined_name(definition, name));
    claim["spec"] = {{"accessModes", json::array{"ReadWriteOnce"}},
                     {"resources", {{"requests", {{"storage", claim_size(definition, report)}}}}}};
    out.emplace_back(std::move(claim));
  }
  add_files(project, kConfigs, report, &out);
  add_files(project, kSecrets, report, &out);
  return out;
}

const std::vector<Field>& storage_fields() {
  static const std::vector<Field> kFields{
      {"volumes", set_volumes}, {"tmpfs", set_tmpfs},     {"shm_size", set_shm_size},
      {"configs", set_configs}, {"secrets", set_secrets}, {"storage_opt", nullptr, "use a volume"},
  };
  return kFields;
}

}  // namespace kubus::cli::compose
