// Manifests from files, folders, URLs and standard input.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <string>
#include <vector>

#include "cli/command/verb.h"
#include "schemas/lib/object.h"

namespace kubus::cli {

class ObjectPrinter;

struct Manifest {
  std::string source;        // "web.yaml:12"
  ObjectKey key;             // without a name if the server generates it
  boost::json::value value;  // with apiVersion and kind
};

enum class Names : uint8_t {
  kRequired,
  kMayBeGenerated  // metadata.generateName is enough
};

// Where the manifests may define a custom kind.
enum class Definitions : uint8_t { kBeforeObjects, kAnywhere };

// What -f, -R and -k name.
struct ManifestFiles {
  // "-" is standard input; of a folder, its .yaml, .yml and .json files in the order of their
  // names.
  std::vector<std::string> paths;
  bool recursive = false;
  std::string kustomization = {};  // instead of paths: what kustomize or kubectl builds from it
  bool must_be_complete = false;   // refuses the entries of a folder that it otherwise warns of
  bool last_key_wins = false;      // a repeated key is no error, as in Helm

  bool empty() const { return paths.empty() && kustomization.empty(); }
};

// Reads every document. Replaces lists (kind List, PodList, …) by their items, and
// converts objects of built-in kinds to the storage version. `more_kinds` is called only for
// others.
// kBadRequest names file and line of everything that is wrong, so that nothing is sent of a set
// that can't be applied entirely.
Result<std::vector<Manifest>> read_manifests(
    const ManifestFiles& files, const std::string& default_ns, Names names,
    const schema::Registry& kinds, const std::function<const schema::Registry&()>& more_kinds = {},
    Definitions definitions = Definitions::kBeforeObjects);

// The same for a text that Helm has rendered. `source` names it in errors.
Result<std::vector<Manifest>> read_rendered(const std::string& source, const std::string& text,
                                            const std::string& default_ns,
                                            const schema::Registry& kinds);

// Reads the same files without interpreting the objects, whose kinds may be unknown.
Result<std::vector<boost::json::value>> read_documents(const ManifestFiles& files);

// -f with this help, -R and -k.
void add_file_options(Options* options, std::string help);
ManifestFiles files_of(const Invocation& call);

// Those options, and -n for manifests without a namespace.
void add_manifest_options(Options* options);
// Reads the manifests that they and the words name. kNotFound "no objects passed to VERB" if there
// is none.
Result<std::vector<Manifest>> manifests_of(const Invocation& call, const char* verb, Names names,
                                           Definitions definitions = Definitions::kBeforeObjects);

// --dry-run, which the server runs, and --dry-run=client.
void add_dry_run_option(Options* options);
bool is_client_dry_run(const Invocation& call);
// Checks the names and types of all fields without a cluster, and prints a line for each manifest,
// or the manifests with `printer`. kInvalid lists the problems.
Status check_manifests(const std::vector<Manifest>& manifests, ObjectPrinter* printer = nullptr);

}  // namespace kubus::cli
