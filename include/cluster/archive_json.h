#pragma once
/* JSON formats of cluster/archive.h. A missing (NULL) or malformed value reads as timeline 0.
 *
 * Examples:
 *   ledger  {"timeline":2,"since":1,"next":17,"history_pending":false,"pending":[[1,5,9]]}
 *   report  {"timeline":1,"next":7,"busy":true} */
#include "base/text.h"
#include "cluster/archive.h"

struct archive_ledger ledger_from_json(const char *text);
void ledger_write(struct text *to, const struct archive_ledger *ledger);
struct archive_report archive_report_from_json(const char *text);
void archive_report_write(struct text *to, const struct archive_report *report);
