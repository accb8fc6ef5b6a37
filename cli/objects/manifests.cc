#include "cli/objects/manifests.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "cli/command/session.h"
#include "cli/objects/manifest_urls.h"
#include "cli/objects/printer.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/versions/convert.h"
#include "services/common/host/os/programs.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr std::string_view kList = "List";
constexpr size_t kMaxFileBytes = 64 << 20;
constexpr size_t kMaxManifestBytes = 3 << 20;  // as JSON; the limit of a request

bool is_manifest(const fs::path& path) {
  std::string e = to_lower(path.extension().string());
  return e == ".yaml" || e == ".yml" || e == ".json";
}

// Returns why an entry that may hold manifests isn't read, or "". Links to folders aren't followed,
// because they could form a cycle.
std::string why_skipped(const fs::directory_entry& entry, bool recursive) {
  std::error_code error;
  fs::file_status target = entry.status(error);
  bool named = is_manifest(entry.path());
  if (error) return named || recursive ? error.message() : "";
  if (fs::is_directory(target))
    return recursive && entry.is_symlink(error) ? "-R doesn't follow links to folders" : "";
  return named && !fs::is_regular_file(target) ? "it isn't a regular file" : "";
}

Result<std::vector<std::string>> files_in(const std::string& path, const ManifestFiles& given) {
  std::error_code error;
  if (path == "-" || !fs::is_directory(path, error)) return std::vector<std::string>{path};
  std::vector<fs::path> found;
  fs::recursive_directory_iterator entry(path, error);
  std::string current = path;
  for (; !error && entry != fs::recursive_directory_iterator(); entry.increment(error)) {
    if (!given.recursive) entry.disable_recursion_pending();
    current = entry->path().string();
    std::string why = why_skipped(*entry, given.recursive);
    if (why.empty()) {
      if (is_manifest(entry->path()) && entry->is_regular_file(error))
        found.push_back(entry->path());
    } else if (given.must_be_complete) {
      return Error(Code::kBadRequest, "cannot read " + printable(current) + ": " + why +
                                          "; --prune would delete its objects");
    } else {
      std::fprintf(stderr, "Warning: skipped %s: %s\n", printable(current).c_str(), why.c_str());
    }
    if (error) break;
  }
  if (error) return Error(Code::kBadRequest, "cannot read " + current + ": " + error.message());
  std::sort(found.begin(), found.end());
  if (found.empty())
    return Error(Code::kBadRequest, path + " contains no .yaml, .yml or .json file");
  return std::vector<std::string>(found.begin(), found.end());
}

std::string source_name(const std::string& file) {
  if (is_manifest_url(file)) return url_without_credentials(file);
  return file == "-" ? "standard input" : file;
}

// Stops soon after kMaxFileBytes.
Result<std::string> read_manifest_file(const std::string& file) {
  std::ifstream opened;
  if (file != "-") opened.open(file, std::ios::binary);
  std::istream& in = file == "-" ? std::cin : opened;
  std::string out;
  std::array<char, 64 << 10> piece{};
  while (in && out.size() <= kMaxFileBytes) {
    in.read(piece.data(), piece.size());
    out.append(piece.data(), static_cast<size_t>(in.gcount()));
  }
  if (!in && !in.eof()) return Error(Code::kInternal, std::strerror(errno));
  return out;
}

Result<std::string> content_of(const std::string& file) {
  auto out =
      is_manifest_url(file) ? fetch_manifests(file, kMaxFileBytes + 1) : read_manifest_file(file);
  if (!out)
    return Error(out.error().code, "cannot read " + source_name(file) + ": " + out.error().message);
  if (out->size() > kMaxFileBytes) {
    return Error(Code::kTooLarge,
                 source_name(file) +
                     " is too large; the limit is 64 MiB for a file and 3 MiB for an object");
  }
  return out;
}

Result<std::string> kustomized(const std::string& folder) {
  std::vector<std::string> command{find_program("kustomize"), "build"};
  if (command[0].empty()) command = {find_program("kubectl"), "kustomize"};
  if (command[0].empty())
    return Error(Code::kUnavailable,
                 "-k needs the program kustomize or kubectl; neither is on PATH");
  std::string program = command[0];
  // The output can contain Secrets, so it goes into no file. The comment after it keeps the last
  // value's newlines, which run_program() would remove.
  command.insert(command.begin(), {"/bin/sh", "-c", "\"$@\" && echo '#'", "sh"});
  command.insert(command.end(), {"--", folder});
  auto ended = run_program(command, Capture::kStdout, "");
  if (!ended) return ended.error();
  if (!ended->succeeded())
    return Error(Code::kInvalid, program + " couldn't build " + printable(folder));
  if (ended->output.size() > kMaxFileBytes)
    return Error(Code::kTooLarge, "the output of -k is too large; the limit is 64 MiB");
  return std::move(ended->output);
}

std::string unknown_kind(const std::string& api_version, const std::string& kind,
                         const schema::Registry& kinds) {
  std::string out = "no matches for kind \"" + kind + "\" in version \"" + api_version + "\"";
  for (const schema::KindInfo* known : kinds.kinds()) {
    if (!known->stored || to_lower(known->kind) != to_lower(kind)) continue;
    return out + "; there is " + known->kind + " in " + known->api_version();
  }
  return out;
}

class Reader {
 public:
  Reader(std::string ns, Names names, const schema::Registry& kinds,
         std::function<const schema::Registry&()> more_kinds)
      : ns_(std::move(ns)), names_(names), kinds_(kinds), more_kinds_(std::move(more_kinds)) {}

  // Its manifests have no keys.
  Reader() : Reader("", Names::kRequired, schema::builtin_registry(), {}) { interprets_ = false; }

  Result<std::vector<Manifest>> read_all(const ManifestFiles& given, Definitions definitions) {
    if (given.empty()) return Error(Code::kBadRequest, "name a file, a folder or - with -f");
    last_key_wins_ = given.last_key_wins;
    if (!given.kustomization.empty()) {
      if (!given.paths.empty() || given.recursive)
        return Error(Code::kBadRequest, "-k can't be combined with -f or -R");
      auto content = kustomized(given.kustomization);
      if (!content) return content.error();
      read("output of -k " + given.kustomization, content);
    }
    for (const std::string& path : given.paths) {
      auto files = files_in(path, given);
      if (!files) return files.error();
      for (const std::string& file : *files) read(source_name(file), content_of(file));
    }
    return interpret_all(definitions);
  }

  Result<std::vector<Manifest>> read_text(const std::string& source, const std::string& text) {
    last_key_wins_ = true;
    read(source, text);
    return interpret_all(Definitions::kAnywhere);
  }

 private:
  Result<std::vector<Manifest>> interpret_all(Definitions definitions) {
    if (definitions == Definitions::kAnywhere) {
      for (const Entry& entry : entries_) note_definition(entry.value);
    }
    for (Entry& entry : entries_) {
      if (definitions == Definitions::kBeforeObjects) note_definition(entry.value);
      interpret(std::move(entry));
    }
    return take();
  }

  // An object, or what is wrong in its place.
  struct Entry {
    std::string where;
    json::value value;
    std::string problem;
  };

  void read(const std::string& shown, const Result<std::string>& content) {
    if (!content) return malformed("", content.error().message);
    auto documents = codec::parse_yaml(*content);
    if (!documents) return malformed(shown, documents.error().message);
    for (auto& d : *documents) {
      std::string where = shown + ":" + std::to_string(d.line);
      if (last_key_wins_) d.problems.clear();
      for (const codec::Problem& p : d.problems) malformed(where, p.message);
      add(std::move(d.value), where);
    }
  }

  void malformed(const std::string& where, const std::string& what) {
    entries_.push_back({where, nullptr, what});
  }

  Result<std::vector<Manifest>> take() {
    if (problems_.empty()) return std::move(manifests_);
    if (problems_.size() == 1) return Error(Code::kBadRequest, problems_[0].message);
    std::string count = std::to_string(problems_.size());
    return Error(Code::kBadRequest, count + " problems, nothing was sent:", std::move(problems_));
  }

  void problem(const std::string& where, const std::string& what) {
    std::string text = where.empty() ? what : where + ": " + what;
    if (where.find("kustomization.y") != std::string::npos)
      text += "; -k FOLDER builds a kustomization";
    problems_.push_back({"", printable(text), ""});
  }

  void add(json::value value, const std::string& where) {
    if (!value.is_object()) return malformed(where, "a manifest must be a mapping");
    std::string api_version = string_in(&value, "apiVersion"), kind = string_in(&value, "kind");
    if (kind.empty() && value.as_object().contains("services")) {
      return malformed(where,
                       "apiVersion and kind are required; a Compose file must be a local file, and "
                       "`kubus compose up -f FILE` runs it");
    }
    if (api_version.empty() || kind.empty())
      return malformed(where, "apiVersion and kind are required");
    const schema::KindInfo* info = kinds_.by_api_version(api_version, kind);
    bool is_list = !info && kind.ends_with(kList) && value.as_object().contains("items");
    if (is_list) return add_items(std::move(value.as_object()), where);
    entries_.push_back({where, std::move(value), ""});
  }

  void interpret(Entry entry) {
    const std::string& where = entry.where;
    json::value& value = entry.value;
    if (value.is_null()) return problem(where, entry.problem);
    if (!interprets_) return manifests_.push_back({where, {}, std::move(value)});
    std::string api_version = string_in(&value, "apiVersion"), kind = string_in(&value, "kind");
    const schema::KindInfo* info = kinds_.by_api_version(api_version, kind);
    if (!info || info->type->body != 0) info = custom_kind(api_version, kind);
    if (!info || !info->served())
      return problem(where, unknown_kind(api_version, kind, more_kinds_ ? more_kinds_() : kinds_));
    if (json::serialize(value).size() > kMaxManifestBytes)
      return problem(where, "the object is too large; the limit is 3 MiB");
    if (!info->stored && !info->custom) info = to_storage_version(*info, &value.as_object());
    const json::value* metadata = value.as_object().if_contains("metadata");
    std::string name = string_in(metadata, "name"), ns = string_in(metadata, "namespace");
    if (name.empty()) {
      bool generated = !string_in(metadata, "generateName").empty();
      if (!generated) return problem(where, "metadata.name is required");
      if (names_ == Names::kRequired)
        return problem(where, "metadata.name is required; only `kubus create` generates names");
    }
    if (!info->namespaced) ns.clear();
    if (info->namespaced && ns.empty()) ns = ns_;
    manifests_.push_back({where, {info, std::move(ns), std::move(name)}, std::move(value)});
  }

  // A definition among the manifests will be there when this one is sent.
  const schema::KindInfo* custom_kind(const std::string& api_version, const std::string& kind) {
    for (const schema::KindInfo* defined : defined_) {
      if (defined->kind == kind && defined->api_version() == api_version) return defined;
    }
    return (more_kinds_ ? more_kinds_() : kinds_).by_api_version(api_version, kind);
  }

  void note_definition(const json::value& definition) {
    if (!interprets_ || text_in(definition, "kind") != "CustomResourceDefinition" ||
        text_in(definition, "apiVersion") != "apiextensions.k8s.io/v1")
      return;
    const json::value& spec = value_in(definition, "spec");
    const json::value& names = value_in(spec, "names");
    std::string_view group = text_in(spec, "group"), plural = text_in(names, "plural");
    const schema::KindInfo* builtin = kinds_.by_resource(group, plural);
    // Requests name no number. This one only tells the kinds of these manifests apart.
    auto number = builtin ? builtin->number : static_cast<uint16_t>(UINT16_MAX - defined_.size());
    for (const json::value& version : array_in(spec, "versions")) {
      if (!flag_in(version, "served")) continue;
      defined_.push_back(&schema::sketched_kind(number, group, text_in(version, "name"), plural,
                                                text_in(names, "kind"),
                                                text_in(spec, "scope") == "Namespaced"));
    }
  }

  const schema::KindInfo* to_storage_version(const schema::KindInfo& kind, json::object* object) {
    const schema::KindInfo& storage = kinds_.storage_version(kind);
    versions::convert(object, kind, storage);
    (*object)["apiVersion"] = storage.api_version();
    return &storage;
  }

  // Items of a typed list may lack apiVersion and kind, as the API returns them.
  void add_items(json::object list, const std::string& where) {
    json::value& items = list["items"];
    if (items.is_null()) return;
    if (!items.is_array()) return malformed(where, "items must be a list");
    std::string kind(list["kind"].as_string());
    kind.resize(kind.size() - kList.size());
    size_t i = 0;
    for (json::value& item : items.as_array()) {
      if (item.is_object() && !kind.empty()) {
        json::object& o = item.as_object();
        if (!o.contains("kind")) o["kind"] = kind;
        if (!o.contains("apiVersion")) o["apiVersion"] = list["apiVersion"];
      }
      add(std::move(item), where + " items[" + std::to_string(i++) + "]");
    }
  }

  std::string ns_;
  Names names_;
  bool interprets_ = true, last_key_wins_ = false;
  const schema::Registry& kinds_;
  std::function<const schema::Registry&()> more_kinds_;
  std::vector<const schema::KindInfo*> defined_;
  std::vector<Entry> entries_;
  std::vector<Manifest> manifests_;
  std::vector<Cause> problems_;
};

}  // namespace

Result<std::vector<Manifest>> read_manifests(
    const ManifestFiles& files, const std::string& default_ns, Names names,
    const schema::Registry& kinds, const std::function<const schema::Registry&()>& more_kinds,
    Definitions definitions) {
  return Reader(default_ns, names, kinds, more_kinds).read_all(files, definitions);
}

Result<std::vector<Manifest>> read_rendered(const std::string& source, const std::string& text,
                                            const std::string& default_ns,
                                            const schema::Registry& kinds) {
  return Reader(default_ns, Names::kRequired, kinds, {}).read_text(source, text);
}

Result<std::vector<json::value>> read_documents(const ManifestFiles& files) {
  auto manifests = Reader().read_all(files, Definitions::kBeforeObjects);
  if (!manifests) return manifests.error();
  std::vector<json::value> out;
  for (Manifest& manifest : *manifests) out.push_back(std::move(manifest.value));
  return out;
}

void add_file_options(Options* options, std::string help) {
  options->list("filename,f", "FILE", std::move(help));
  options->flag("recursive,R", "Also read the folders within a folder of -f");
  options->text("kustomize,k", "FOLDER", "Instead of -f: build this with kustomize or kubectl");
}

ManifestFiles files_of(const Invocation& call) {
  return {call.options.list("filename"), call.options.flag("recursive"),
          call.options.text("kustomize")};
}

void add_manifest_options(Options* options) {
  add_file_options(options, "File, folder or URL of manifests, or - for standard input");
  options->text("namespace,n", "NAME", "Namespace of manifests that name none", "default");
}

Result<std::vector<Manifest>> manifests_of(const Invocation& call, const char* verb, Names names,
                                           Definitions definitions) {
  ManifestFiles files = files_of(call);
  files.must_be_complete = call.options.has("prune") && call.options.flag("prune");
  files.last_key_wins = call.options.has("release") && call.options.given("release");
  files.paths.insert(files.paths.begin(), call.words.begin(), call.words.end());
  auto out = read_manifests(
      files, call.options.text("namespace"), names, call.kinds,
      [&]() -> const schema::Registry& { return cluster_kinds(call); }, definitions);
  if (out && out->empty())
    return Error(Code::kNotFound, std::string("no objects passed to ") + verb);
  return out;
}

void add_dry_run_option(Options* options) {
  options
      ->flag("dry-run",
             "Check everything, change nothing; client: only check the manifests' fields, without "
             "a cluster")
      .value = "client|server";
}

bool is_client_dry_run(const Invocation& call) {
  return call.options.text("dry-run") == "client";
}

Status check_manifests(const std::vector<Manifest>& manifests, ObjectPrinter* printer) {
  std::vector<Object> objects;
  std::string report;
  for (const Manifest& m : manifests) {
    std::vector<codec::Problem> problems;
    json::value value = m.value;
    if (!m.key.ns.empty()) make_object(value.as_object(), "metadata")["namespace"] = m.key.ns;
    auto bytes = codec::from_value(*m.key.kind, value, &problems);
    if (!bytes) problems.push_back({bytes.error().message, ""});
    for (const codec::Problem& p : problems)
      report.append("\n  ").append(printable(m.source + ": " + p.message + did_you_mean(p.hint)));
    if (!problems.empty()) continue;
    if (printer != nullptr) {
      objects.push_back(Object::trusted(*m.key.kind, Payload(*std::move(bytes))));
    } else {
      std::printf("%s checked (dry run)\n", display_name(*m.key.kind, m.key.name).c_str());
    }
  }
  if (report.empty()) return printer != nullptr ? printer->print(objects, true, 0) : Status();
  return Error(Code::kInvalid, "the manifests are invalid:" + report);
}

}  // namespace kubus::cli
