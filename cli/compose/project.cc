#include "cli/compose/project.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "cli/compose/extends.h"
#include "cli/compose/merge.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::compose {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxName = 63;

std::optional<std::string> environment(std::string_view name) {
  const char* value = std::getenv(std::string(name).c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

// Returns the first of these files that the folder has; "": none.
std::string first_file(const fs::path& folder, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (exists((folder / name).string())) return (folder / name).string();
  }
  return "";
}

Result<std::vector<std::string>> files_of(const ProjectOptions& options, const Lookup& lookup) {
  if (!options.files.empty()) return options.files;
  std::string listed = lookup("COMPOSE_FILE").value_or("");
  std::string separator = lookup("COMPOSE_PATH_SEPARATOR").value_or("") + ":";
  if (auto files = split(listed, separator[0]); !listed.empty() && !files.empty()) return files;
  std::error_code code;
  fs::path folder;
  for (fs::path at = fs::current_path(code);; at = at.parent_path(), folder /= "..") {
    std::string file = first_file(
        folder, {"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"});
    std::string more =
        first_file(folder, {"compose.override.yml", "compose.override.yaml",
                            "docker-compose.override.yml", "docker-compose.override.yaml"});
    if (!file.empty()) return more.empty() ? std::vector{file} : std::vector{file, more};
    if (at == at.parent_path())
      return Error(Code::kNotFound, "there is no compose.yaml here; name a file with -f");
  }
}

Error at(const Node& node, const std::string& text) {
  return {Code::kBadRequest, node.place() + ": " + text};
}

Status replace_variables(Node* node, Project* project) {
  if (node->is_scalar() && node->text.find('$') != std::string::npos) {
    std::set<std::string> unset;
    auto lookup = [&](std::string_view name) {
      auto value = project->lookup()(name);
      if (value && name != "COMPOSE_PROJECT_NAME") node->written = node->text;
      return value;
    };
    auto text = interpolate(node->text, lookup, &unset);
    if (!text) return at(*node, text.error().message);
    project->report.note_unset(node->place(), unset);
    node->text = *std::move(text);
    node->plain = false;
  }
  for (Node& item : node->items) {
    if (Status s = replace_variables(&item, project); !s) return s;
  }
  for (auto& [name, value] : node->members) {
    if (Status s = replace_variables(&value, project); !s) return s;
  }
  return {};
}

Result<std::vector<Node>> documents_of(const std::vector<std::string>& files) {
  std::vector<Node> out;
  for (const std::string& file : files) {
    auto bytes = read_text_file(file);
    if (!bytes) return bytes.error();
    auto documents = parse_nodes(*bytes, file);
    if (!documents) return documents;
    std::move(documents->begin(), documents->end(), std::back_inserter(out));
  }
  if (out.empty()) return Error(Code::kBadRequest, files[0] + ": the file is empty");
  return out;
}

bool is_active(const Node& service, const std::vector<std::string>& profiles) {
  const Node* wanted = service.find("profiles");
  if (wanted == nullptr || wanted->items.empty()) return true;
  return std::any_of(profiles.begin(), profiles.end(), [&](const std::string& profile) {
    return profile == "*" || std::any_of(wanted->items.begin(), wanted->items.end(),
                                         [&](const Node& item) { return item.text == profile; });
  });
}

std::vector<std::string> profiles_of(const ProjectOptions& options, const Lookup& lookup) {
  if (!options.profiles.empty()) return options.profiles;
  std::string listed = lookup("COMPOSE_PROFILES").value_or("");
  std::erase(listed, ' ');
  return listed.empty() ? std::vector<std::string>() : split(listed, ',');
}

Status set_name(const ProjectOptions& options, const std::vector<Node>& documents,
                Project* project) {
  std::string name = options.name;
  if (name.empty()) name = project->lookup()("COMPOSE_PROJECT_NAME").value_or("");
  for (auto file = documents.rbegin(); name.empty() && file != documents.rend(); ++file) {
    // An error is reported with those of the other values.
    if (auto given = interpolate(file->text_of("name"), project->lookup())) name = *given;
  }
  project->is_named_after_folder = name.empty();
  if (name.empty()) name = fs::path(project->directory).filename().string();
  project->name = object_name(name);
  if (project->name.empty())
    return Error(Code::kBadRequest, "the project has no name; add --project-name");
  name = to_lower(name);
  std::erase_if(name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '_' && c != '-'; });
  project->docker_name = name.erase(0, name.find_first_not_of("_-"));
  return {};
}

// Variables that are known already keep their values.
Status read_variables(const std::string& file, bool required, Project* project) {
  std::error_code code;
  if (!required && (!exists(file) || fs::is_directory(file, code))) return {};
  auto text = read_text_file(file);
  if (!text) return text.error();
  std::set<std::string> unset;
  auto variables = parse_env_file(*text, project->lookup(), &unset);
  if (!variables) return Error(Code::kBadRequest, file + ": " + variables.error().message);
  project->report.note_unset(file, unset);
  project->variables.insert(variables->rbegin(), variables->rend());
  return {};
}

// Returns the Compose files. The env file of the current directory may name them.
Result<std::vector<std::string>> find_files(const ProjectOptions& options, Project* project) {
  bool named = !options.env_file.empty(), here = !named && options.files.empty();
  if (named || here) {
    if (Status s = read_variables(named ? options.env_file : ".env", named, project); !s)
      return s.error();
  }
  auto files = files_of(options, project->lookup());
  if (!files) return files;
  std::error_code code;
  project->directory = fs::absolute((*files)[0], code).lexically_normal().parent_path().string();
  if (named || (here && project->directory == fs::current_path(code))) return files;
  if (Status s = read_variables(project->directory + "/.env", false, project); !s) return s.error();
  return files;
}

Status merge_documents(std::vector<Node> documents, Project* project) {
  auto read = [&](const std::string& file) -> Result<Node> {
    auto all = documents_of({file});
    if (!all) return all.error();
    if (Status s = replace_variables(&all->front(), project); !s) return s.error();
    return std::move(all->front());
  };
  for (Node& document : documents) {
    if (Status s = replace_variables(&document, project); !s) return s;
    if (const Node* include = document.find("include"))
      return at(*include, "include isn't supported; name all files with -f");
    if (Status s = extend_services(&document, project->root, project->directory, read); !s)
      return s;
    if (project->root.is_null()) {
      project->root = std::move(document);
    } else {
      merge_file(&project->root, document);
    }
    drop_resets(&project->root);
  }
  const Node* services = project->root.find("services");
  if (services == nullptr || services->members.empty())
    return at(project->root, "the file has no services");
  for (const auto& [name, service] : services->members) {
    if (!service.is_map()) return at(service, "the service " + name + " must be a mapping");
  }
  return {};
}

}  // namespace

Lookup Project::lookup() const {
  return [this](std::string_view name) -> std::optional<std::string> {
    if (name == "COMPOSE_PROJECT_NAME" && !docker_name.empty()) return docker_name;
    if (auto value = environment(name)) return value;
    auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional(found->second);
  };
}

std::string Project::path_of(std::string_view path) const {
  if (path.starts_with("~")) {
    const char* home = std::getenv("HOME");
    return std::string(home == nullptr ? "" : home) + std::string(path.substr(1));
  }
  fs::path whole = (fs::path(directory) / path).lexically_normal();
  return whole.has_filename() ? whole.string() : whole.parent_path().string();
}

Result<Project> read_project(const ProjectOptions& options) {
  Project out;
  auto files = find_files(options, &out);
  if (!files) return files.error();
  auto documents = documents_of(*files);
  if (!documents) return documents.error();
  if (Status s = set_name(options, *documents, &out); !s) return s.error();
  if (Status s = merge_documents(*std::move(documents), &out); !s) return s.error();
  std::vector<std::string> profiles = profiles_of(options, out.lookup());
  auto& services = out.root.find("services")->members;
  for (auto& service : std::exchange(services, {}))
    (is_active(service.second, profiles) ? services : out.inactive.members)
        .push_back(std::move(service));
  return out;
}

Result<std::string> read_start_of_file(const std::string& path, size_t max_bytes) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return errno_error("cannot read " + path);
  std::string out;
  std::array<char, 16 << 10> piece{};
  while (in && out.size() < max_bytes) {
    const size_t wanted = std::min(piece.size(), max_bytes - out.size());
    in.read(piece.data(), static_cast<std::streamsize>(wanted));
    out.append(piece.data(), static_cast<size_t>(in.gcount()));
  }
  if (in.bad()) return errno_error("cannot read " + path);
  return out;
}

Result<std::string> read_text_file(const std::string& path) {
  constexpr size_t kMaxBytes = 16 << 20;
  auto text = read_start_of_file(path, kMaxBytes + 1);
  if (text && text->size() > kMaxBytes) return Error(Code::kBadRequest, path + " exceeds 16 MiB");
  return text;
}

std::string service_name(std::string_view name) {
  std::string out = object_name(name);
  return !out.empty() && out[0] >= 'a' ? out : object_name("s-" + out);
}

std::string object_name(std::string_view name) {
  std::string out;
  for (char c : name) {
    auto byte = static_cast<unsigned char>(c);
    out += std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : '-';
  }
  out = out.substr(0, kMaxName);
  size_t from = out.find_first_not_of('-');
  return from == std::string::npos ? "" : out.substr(from, out.find_last_not_of('-') - from + 1);
}

}  // namespace kubus::cli::compose
