// Exports the history of a running cluster to an archive file.
#pragma once

#include "agents/machine/backups/archive.h"
#include "cli/command/session.h"

namespace kubus::cli {

// Prints the progress to standard error; on a terminal it updates one line.
void print_progress(Revision at, Revision last);

// Calls fetch_archive() and prints what the file contains.
Status export_archive(Session& session, const ExportOptions& options);
// The same for one namespace, as far as the user may read it. It has no Secrets' values.
Status export_namespace(Session& session, const std::string& ns, ExportOptions options);

}  // namespace kubus::cli
