// See libpq.py. The first argument is the code that creates the pool.
const pool = new Function('pg', 'fs', process.argv[2] + '\nreturn pool')(require('pg'), require('fs'))

async function main() {
  for (let n = Number(process.argv[3]); ; n++) {
    try {
      await pool.query('insert into commits values ($1)', [n])
      console.log(`committed ${Date.now()} ${n}`)
    } catch (error) {
      console.log(`failed ${Date.now()} ${error.message}`)
    }
    await new Promise(resolve => setTimeout(resolve, 100))
  }
}

main()
