#include "sidecar/postgres/storage/wal_times.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"

/* The layout is that of xlog_internal.h and xlogrecord.h, which has not changed since PostgreSQL 14. */
enum {
    PAGE_BYTES = 8192,
    PAGE_INFO_AT = 2,
    PAGE_ADDRESS_AT = 8,
    PAGE_REST_AT = 16, /* the length of what remains of the previous page's last record */
    PAGE_HEADER = 24,
    FIRST_PAGE_HEADER = 40,
    PAGE_CONTINUES = 1,

    RECORD_INFO_AT = 16,
    RECORD_MANAGER_AT = 17,
    RECORD_HEADER = 24,
    RECORD_PREFIX_MAX = 48, /* up to the end of the time */

    ID_TOPLEVEL_XID = 252,
    ID_ORIGIN = 253,
    ID_DATA_LONG = 254,
    ID_DATA_SHORT = 255,

    MANAGER_XLOG = 0,
    XLOG_KIND_MASK = 0xF0,
    XLOG_END_OF_RECOVERY = 0x90,
    MANAGER_XACT = 1,
    XACT_KIND_MASK = 0x70,
    XACT_COMMIT = 0x00,
    XACT_COMMIT_PREPARED = 0x30,
};

constexpr int64_t POSTGRES_EPOCH_MS = 946684800000; /* 2000-01-01 */

static uint64_t read_u64(const uint8_t *at)
{
    uint64_t value;
    memcpy(&value, at, sizeof(value));
    return value;
}

static uint32_t read_u32(const uint8_t *at)
{
    uint32_t value;
    memcpy(&value, at, sizeof(value));
    return value;
}

static uint64_t aligned(uint64_t length)
{
    return (length + 7) & ~(uint64_t)7;
}

/* These records refer to no block, and their data begins with the time. */
static int64_t time_of_record(const uint8_t *record)
{
    const uint8_t *at = record + RECORD_HEADER;
    if (*at == ID_ORIGIN)
        at += 1 + sizeof(uint16_t);
    if (*at == ID_TOPLEVEL_XID)
        at += 1 + sizeof(uint32_t);
    if (*at != ID_DATA_SHORT && *at != ID_DATA_LONG)
        return 0;
    int64_t us = (int64_t)read_u64(at + 1 + (*at == ID_DATA_SHORT ? 1 : sizeof(uint32_t)));
    return us / 1000 + POSTGRES_EPOCH_MS;
}

static void note_record(struct wal_times *times, const uint8_t *record, bool first)
{
    uint8_t manager = record[RECORD_MANAGER_AT], info = record[RECORD_INFO_AT];
    uint8_t kind = info & XACT_KIND_MASK;
    bool commits = manager == MANAGER_XACT && (kind == XACT_COMMIT || kind == XACT_COMMIT_PREPARED);
    if (commits && time_of_record(record) > times->last_commit_ms)
        times->last_commit_ms = time_of_record(record);
    if (first && manager == MANAGER_XLOG && (info & XLOG_KIND_MASK) == XLOG_END_OF_RECOVERY)
        times->promoted_ms = time_of_record(record);
}

static uint64_t first_record_of(const uint8_t *page, uint64_t offset)
{
    uint16_t info;
    memcpy(&info, page + PAGE_INFO_AT, sizeof(info));
    uint64_t rest = (info & PAGE_CONTINUES) != 0 ? aligned(read_u32(page + PAGE_REST_AT)) : 0;
    return (offset == 0 ? FIRST_PAGE_HEADER : PAGE_HEADER) + rest;
}

/* Appends the beginning of the next page's content, because a record's header can be split. */
static bool read_page(int fd, uint64_t offset, uint8_t page[PAGE_BYTES + RECORD_PREFIX_MAX])
{
    memset(page + PAGE_BYTES, 0, RECORD_PREFIX_MAX);
    return pread(fd, page, PAGE_BYTES, (off_t)offset) == PAGE_BYTES &&
           pread(fd, page + PAGE_BYTES, RECORD_PREFIX_MAX,
                 (off_t)(offset + PAGE_BYTES + PAGE_HEADER)) >= 0;
}

/* A recycled file goes on with old pages, which have another address. */
struct wal_times wal_times_read(const char *path, uint64_t from)
{
    struct wal_times times = { .last_commit_ms = 0 };
    uint8_t page[PAGE_BYTES + RECORD_PREFIX_MAX];
    auto_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || !read_page(fd, 0, page))
        return times;
    uint64_t address = read_u64(page + PAGE_ADDRESS_AT);
    bool first = true;
    for (uint64_t offset = from - from % PAGE_BYTES;
         read_page(fd, offset, page) && read_u64(page + PAGE_ADDRESS_AT) == address + offset;
         offset += PAGE_BYTES) {
        for (uint64_t at = first_record_of(page, offset);
             at < PAGE_BYTES && read_u32(page + at) >= RECORD_HEADER;
             at += aligned(read_u32(page + at))) {
            if (offset + at < from)
                continue;
            note_record(&times, page + at, first);
            first = false;
        }
    }
    return times;
}
