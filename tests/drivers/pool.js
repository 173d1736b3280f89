// Writes through node-postgres. tests/harness/lab/drivers.py describes the input and output.
const { randomUUID } = require("node:crypto");
const { setTimeout } = require("node:timers/promises");
const { Pool } = require("pg");

const advised = { maxLifetimeSeconds: 30, idleTimeoutMillis: 3000, connectionTimeoutMillis: 7000, query_timeout: 7000 };
const pool = new Pool(process.env.RECYCLE ? advised : {});
if (!process.env.UNHANDLED) pool.on("error", (error) => console.log(`idle connection: ${error.message}`));

async function transaction(sql, values) {
  const client = await pool.connect();
  const ignore = () => {}; // the query fails too
  let failed = true;
  client.on("error", ignore);
  try {
    await client.query("begin");
    await client.query(sql, values);
    await client.query("commit");
    failed = false;
  } finally {
    client.off("error", ignore);
    client.release(failed); // after query_timeout, the transaction may still be open
  }
}

async function write(pause) {
  for (;;) {
    const id = randomUUID();
    try {
      await transaction("insert into driven values ($1)", [id]);
      console.log(`A ${id}`);
    } catch (error) {
      console.log(`E ${error.message}`);
    }
    await setTimeout(pause);
  }
}

process.argv.slice(2).map(Number).forEach(write);
